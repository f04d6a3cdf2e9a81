package flow

import (
	"slices"

	"github.com/dop251/goja/ast"
)

// A cell is the set of values of an expression, a variable or a property. It only grows.
type cell struct {
	values   []valueID
	watchers []*watcher
	spread   bool // it stands for any number of arguments
	final    bool // it gets no further values, so it need not remember its watchers
	declared bool // it is a property that a literal names

	literals, functions, containers uint8 // numbers of such values
	lastContainer                   valueID
}

// A valueID is an index in Graph.values. The cells of a library have hundreds of thousands of values together.
type valueID int32

// A watcher gets each value of a cell once.
type watcher struct {
	cell    *cell
	receive func(Value)
	seen    int32 // number of values that it has got
	pending bool
}

// stepMemory is the typical size of a node, a watcher or the cell of an expression, in bytes.
const stepMemory = 96

// A cell tells only so many values of a kind apart, which bounds the work for a large table or library.
const (
	maxLiterals = 64
	maxObjects  = 8 // functions, and containers
)

// idOf returns the number of a value, and gives it one on first use.
func (g *Graph) idOf(v Value) valueID {
	if v.Node != nil {
		return v.id
	}
	id, known := g.named[v]
	if !known {
		id = valueID(len(g.values))
		g.values, g.named[v] = append(g.values, v), id
	}
	return id
}

// create returns a final cell with the value that an expression creates.
func (g *Graph) create(kind Kind, e ast.Expression) *cell {
	id := valueID(len(g.values))
	g.values = append(g.values, Value{Kind: kind, id: id, Node: e})
	return &cell{values: []valueID{id}, final: true}
}

func (g *Graph) valuesIn(c *cell) []Value {
	values := slices.Grow([]Value(nil), len(c.values))
	for _, id := range c.values {
		values = append(values, g.values[id])
	}
	return values
}

func (g *Graph) add(c *cell, v Value) {
	id := g.idOf(v)
	switch {
	case slices.Contains(c.values, id):
		return
	case v.Kind == Container && c.containers == maxObjects:
		g.merge(g.containers[v.Node], g.containers[g.values[c.lastContainer].Node])
		return
	case v.Kind == Function && c.functions == maxObjects, v.Kind == Literal && c.literals == maxLiterals:
		g.add(c, summaryOf(v))
		return
	case v.Kind == Container:
		c.containers, c.lastContainer = c.containers+1, id
	case v.Kind == Function:
		c.functions++
	case v.Kind == Literal:
		c.literals++
	}
	g.job.Grow(8)
	c.values = append(c.values, id)
	for _, w := range c.watchers {
		g.schedule(w)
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
func (g *Graph) watch(c *cell, receive func(Value)) {
	w := &watcher{cell: c, receive: receive}
	g.job.Grow(stepMemory)
	if !c.final {
		c.watchers = append(c.watchers, w)
	}
	g.schedule(w)
}

func (g *Graph) schedule(w *watcher) {
	if !w.pending && int(w.seen) < len(w.cell.values) {
		w.pending, g.pending = true, append(g.pending, w)
	}
}

// solve passes values on until no cell changes.
func (g *Graph) solve() {
	for len(g.pending) > 0 {
		w := g.pending[0]
		g.pending[0], g.pending = nil, g.pending[1:]
		for ; int(w.seen) < len(w.cell.values); w.seen++ {
			w.receive(g.values[w.cell.values[w.seen]])
		}
		w.pending = false
	}
}

// constant returns a new cell with one value.
func (g *Graph) constant(kind Kind) *cell { return &cell{values: []valueID{g.idOf(Value{Kind: kind})}} }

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

// definedOf is summaryOf for a value that is empty if v is.
func definedOf(v Value) Value {
	if v.Kind == Variable || v.Kind == Defined {
		return Value{Kind: Defined, Name: v.Name}
	}
	return summaryOf(v)
}

// withDefault returns the cell of a value that has a default, so that a Variable cannot be undefined. It can still
// be empty unless coversEmpty is set.
func (g *Graph) withDefault(given, otherwise *cell, coversEmpty bool) *cell {
	result := new(cell)
	g.watch(given, func(v Value) {
		switch {
		case v.Kind != Variable && v.Kind != Defined:
			g.add(result, v)
		case coversEmpty:
			g.add(result, summaryOf(v))
		default:
			g.add(result, definedOf(v))
		}
	})
	g.flow(otherwise, result)
	return result
}

// isEmptyText reports whether a cell is that of an empty string in the code. As a default, that says that an
// empty value is intended.
func (g *Graph) isEmptyText(c *cell) bool {
	if len(c.values) != 1 {
		return false
	}
	text, ok := g.values[c.values[0]].Node.(*ast.StringLiteral)
	return ok && text.Value == ""
}

// derive notes that the value of a cell is computed from those of others.
func (g *Graph) derive(result *cell, inputs ...*cell) {
	for _, input := range inputs {
		g.watch(input, func(v Value) { g.add(result, summaryOf(v)) })
	}
}
