package flow

import "slices"

// A cell is the set of values of an expression, a variable or a property. It only grows.
type cell struct {
	values   []Value
	watchers []func(Value)
}

// A delivery is a value that a watcher has not seen yet.
type delivery struct {
	to    func(Value)
	value Value
}

// maxValues limits the literals, functions and containers that a cell tells apart, so that the analysis
// of a large table or library takes linear time.
const maxValues = 64

func (g *Graph) add(c *cell, v Value) {
	if slices.Contains(c.values, v) {
		return
	}
	if len(c.values) >= maxValues && v.Node != nil {
		g.add(c, summaryOf(v))
		return
	}
	c.values = append(c.values, v)
	for _, watcher := range c.watchers {
		g.pending = append(g.pending, delivery{watcher, v})
	}
}

// summaryOf returns Unknown for a value that may depend on the request, and Fixed for others.
func summaryOf(v Value) Value {
	if v.varies() {
		return Value{Kind: Unknown}
	}
	return Value{Kind: Fixed}
}

// watch has solve call a function with each value that a cell has or will have.
func (g *Graph) watch(c *cell, watcher func(Value)) {
	c.watchers = append(c.watchers, watcher)
	for _, v := range c.values {
		g.pending = append(g.pending, delivery{watcher, v})
	}
}

// solve passes values on until no cell changes.
func (g *Graph) solve() {
	for len(g.pending) > 0 {
		next := g.pending[0]
		g.pending = g.pending[1:]
		next.to(next.value)
	}
}

// constant returns a new cell with one value.
func (g *Graph) constant(kind Kind) *cell { return &cell{values: []Value{{Kind: kind}}} }

// flow gives a cell all values of another.
func (g *Graph) flow(from, to *cell) { g.watch(from, func(v Value) { g.add(to, v) }) }

// flowOnly is flow for the values of some kinds.
func (g *Graph) flowOnly(from, to *cell, kinds ...Kind) {
	g.watch(from, func(v Value) {
		if slices.Contains(kinds, v.Kind) {
			g.add(to, v)
		}
	})
}

// flowDefined is flow for a value that has a default, so that a Variable cannot be undefined.
func (g *Graph) flowDefined(from, to *cell) {
	g.watch(from, func(v Value) {
		if v.Kind == Variable {
			v = summaryOf(v)
		}
		g.add(to, v)
	})
}

// derive notes that the value of a cell is computed from those of others.
func (g *Graph) derive(result *cell, inputs ...*cell) {
	for _, input := range inputs {
		g.watch(input, func(v Value) { g.add(result, summaryOf(v)) })
	}
}
