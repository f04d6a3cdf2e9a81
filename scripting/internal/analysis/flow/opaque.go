package flow

import "github.com/dop251/goja/ast"

// Code that the analysis does not follow, such as most built-in functions, must not make it lose a Variable:
// a check with that variable would stay open. So it assumes that such code passes on whatever it gets.

// mix returns the cell of a value that unknown code makes of containers. It can be any Variable in them,
// or have that at any depth, as the results of Object.entries, flat and reduce do.
func (g *Graph) mix(inputs ...*cell) *cell {
	result, hasContainer := g.constant(Unknown), false
	for _, input := range inputs {
		g.watch(g.variablesIn(input), func(v Value) {
			g.add(result, v)
			if !hasContainer {
				hasContainer = true
				c, list := g.newList(new(ast.ArrayLiteral))
				g.flow(list, result)
				g.flow(result, c.unnamed)
			}
		})
	}
	return result
}

// variablesIn returns the cell of the Variables that the containers of a cell have, at any depth.
func (g *Graph) variablesIn(containers *cell) *cell {
	result := new(cell)
	g.watch(containers, func(v Value) {
		if v.Kind != Container {
			return
		}
		c := g.containers[v.Node]
		if c.nested == nil {
			c.nested = g.variablesIn(c.elements)
			g.flowOnly(c.elements, c.nested, Variable)
			g.flowOnly(c.keys, c.nested, Variable)
		}
		g.flow(c.nested, result)
	})
	return result
}

// escape notes the arguments of a call whose callee was not found. If one is ctx.env, any function whose
// callers were not found may get it.
func (g *Graph) escape(arguments []*cell) {
	for _, argument := range arguments {
		g.watch(argument, func(v Value) {
			if v.Kind == Env {
				g.add(g.escaped, Value{Kind: MaybeEnv})
			}
		})
	}
}
