package flow

import "github.com/dop251/goja/ast"

// The analysis does not know the positions of arguments after a spread, in `arguments`, and in
// call, apply and bind. So that no Variable is lost, each of them may be any of the others.

func isSpread(argument *cell) bool { return argument.spread }

// anyOf returns the cell of an argument whose position is not known.
func (g *Graph) anyOf(arguments []*cell) *cell {
	c, list := g.newList(new(ast.ArrayLiteral))
	for _, argument := range arguments {
		g.flow(argument, c.unnamed)
	}
	result := g.mix(list)
	g.watch(c.unnamed, func(v Value) {
		if v.Kind == Env || v.Kind == MaybeEnv {
			g.add(result, Value{Kind: MaybeEnv})
		}
	})
	return result
}

// passUnordered passes arguments to each parameter of a Function whose index is first or higher.
func (g *Graph) passUnordered(callee Value, first int, arguments []*cell) {
	f, argument := g.functions[callee.Node], g.anyOf(arguments)
	for _, parameter := range f.parameters[first:] {
		g.flow(argument, parameter)
	}
	g.flow(argument, f.rest)
}

// passToArguments fills the `arguments` object of a Function that uses it.
func (g *Graph) passToArguments(callee Value, arguments []*cell) {
	if object := g.names.arguments[callee.Node]; object != nil {
		g.flow(g.anyOf(arguments), object)
	}
}
