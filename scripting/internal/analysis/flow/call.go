package flow

import (
	"slices"
	"strings"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/engine/srcfile"
)

// A function has the cells of a function of the script, which all its calls share.
type function struct {
	parameters []*cell
	rest       *cell // the arguments after those
	returned   *cell // by its return statements
	results    *cell // of a call
	called     bool
}

func (g *Graph) functionOf(e ast.Expression) *function {
	if f := g.functions[e]; f != nil {
		return f
	}
	parts := srcfile.FunctionOf(e)
	f := &function{rest: new(cell), returned: new(cell)}
	g.functions[e] = f
	switch {
	case parts.Generator:
		yielded, list := g.newList(e)
		g.flow(f.returned, yielded.unnamed)
		f.results = g.mix(list)
	case parts.Async:
		f.results = g.constant(Promise)
	default:
		f.results = f.returned
	}
	for _, p := range parts.Parameters.List {
		f.parameters = append(f.parameters, new(cell))
		g.assignWithDefault(p.Target, f.parameters[len(f.parameters)-1], p.Initializer)
	}
	if rest := parts.Parameters.Rest; rest != nil {
		c, list := g.newList(rest)
		f.rest = c.unnamed
		g.assign(rest, list)
	}
	if body, ok := parts.Body.(*ast.ExpressionBody); ok {
		g.flow(g.cellOf(body.Expression), f.returned)
	} else if !srcfile.AlwaysReturns(parts.Body.(*ast.BlockStatement)) {
		g.add(f.returned, Value{Kind: Fixed})
	}
	return f
}

// invoke passes arguments to a Function, and returns the cell of its results.
func (g *Graph) invoke(callee Value, arguments []*cell) *cell {
	f := g.functions[callee.Node]
	f.called = true
	for i, argument := range arguments {
		if i < len(f.parameters) {
			g.flow(argument, f.parameters[i])
		} else {
			g.flow(argument, f.rest)
		}
	}
	for _, omitted := range f.parameters[min(len(arguments), len(f.parameters)):] {
		g.add(omitted, Value{Kind: Unknown}) // a built-in function or a spread may supply it
	}
	if i := slices.IndexFunc(arguments, isSpread); i >= 0 && i < len(f.parameters) {
		g.passUnordered(callee, i, arguments[i:])
	}
	g.passToArguments(callee, arguments)
	return f.results
}

// invokeUncalled passes unknown arguments to the functions whose callers were not found, such as those
// of a CommonJS module. Functions without a known owner, such as those of a prototype, share one this.
func (g *Graph) invokeUncalled() {
	_, shared := g.newContainer(new(ast.ObjectLiteral))
	for _, node := range g.Nodes {
		if e, ok := node.(ast.Expression); ok && g.functions[e] != nil && !g.functions[e].called {
			g.invoke(Value{Kind: Function, Node: e}, slices.Repeat([]*cell{g.escaped}, len(g.functions[e].parameters)+1))
		}
		if this, ok := node.(*ast.ThisExpression); ok && len(g.names.this[this].values) == 0 {
			g.add(g.names.this[this], Value{Kind: Unknown})
			g.flow(shared, g.names.this[this])
		}
	}
}

// MethodOf splits a call such as a.b() or a?.b?.() into a and "b"; nil and "" for other calls.
func MethodOf(call *ast.CallExpression) (receiver ast.Expression, name string) {
	callee := call.Callee
	if optional, ok := callee.(*ast.Optional); ok {
		callee = optional.Expression
	}
	if dot, ok := callee.(*ast.DotExpression); ok {
		return dot.Left, dot.Identifier.Name.String()
	}
	return nil, ""
}

// IsNumeric reports whether a call is one of the built-in functions that make or test a number.
func (g *Graph) IsNumeric(call *ast.CallExpression) bool {
	name, _, _ := strings.Cut(g.Global(call.Callee), ".")
	return name == "Number" || name == "Math" || name == "parseInt" || name == "parseFloat"
}

// call returns the cell of a call.
func (g *Graph) call(e *ast.CallExpression) *cell {
	arguments, result := g.cellsOf(e.ArgumentList), new(cell)
	if _, ok := e.Callee.(*ast.SuperExpression); ok {
		return g.instantiate(g.cellOf(e.Callee), arguments)
	}
	global := g.Global(e.Callee)
	switch {
	case strings.HasPrefix(global, "Promise."):
		return g.constant(Promise)
	case len(arguments) == 0:
	case global == "defineRoute", global == "Object.freeze", global == "structuredClone":
		return arguments[0]
	case global == "Object.values", global == "Array.from" && len(arguments) == 1:
		c, list := g.newList(e)
		g.flow(g.elementsOf(arguments[0]), c.unnamed)
		return list
	case global == "Object.assign":
		for _, source := range arguments[1:] {
			g.copyProperties(source, arguments[0])
			g.flowOnly(source, result, Container, Env, MaybeEnv)
		}
		g.flow(arguments[0], result)
		return result
	case g.IsNumeric(e):
		for _, argument := range arguments {
			g.flowOnly(argument, result, Variable)
		}
	}
	isBuiltin := false
	g.watch(g.cellOf(e.Callee), func(callee Value) {
		if callee.Kind == Function {
			g.flow(g.invoke(callee, arguments), result)
		} else if !isBuiltin {
			isBuiltin = true
			g.callBuiltin(e, arguments, result)
			if global == "" {
				g.escape(arguments)
			}
		}
	})
	return result
}

// callBuiltin connects a call of something other than a known function of the script.
func (g *Graph) callBuiltin(e *ast.CallExpression, arguments []*cell, result *cell) {
	receiver, method := MethodOf(e)
	if receiver == nil {
		receiver = e.Callee
	}
	mapped, list := g.newList(e)
	elements := g.elementsOf(g.cellOf(receiver))
	given := new(cell) // the arguments, and the results of callbacks
	g.flow(list, given)
	for _, argument := range arguments {
		g.flowOnly(argument, given, Container)
		g.watch(argument, func(callback Value) {
			if callback.Kind == Function {
				g.flow(g.invoke(callback, []*cell{elements, g.mix(g.cellOf(receiver))}), mapped.unnamed)
			}
		})
	}
	if (method == "from" || method == "encode") && len(arguments) > 0 { // of Buffer and TextEncoder
		g.watch(arguments[0], func(v Value) { g.add(result, definedOf(v)) })
	}
	g.watch(g.cellOf(receiver), func(v Value) {
		switch kind := hostResult(v.Kind, method); {
		case kind != Unknown:
			g.add(result, Value{Kind: kind})
		case v.Kind == Container && method == "map":
			g.flow(list, result)
		case v.Kind == Container:
			if !g.callContainer(v, method, arguments, result) {
				g.flow(g.mix(g.cellOf(receiver), given), result)
			}
		case v.Kind == Function && len(arguments) > 1: // call, apply or bind
			g.passUnordered(v, 0, arguments[1:])
			g.passToArguments(v, arguments[1:])
			g.add(result, Value{Kind: Unknown})
		case v.Kind == Unknown, v.Kind == URL, v.Kind == Origin, v.Kind == Host, v.Kind == IP, v.Kind == Listener, v.Kind == LowerPath:
			g.flow(g.mix(given), result)
		case v.Kind == Variable, v.Kind == Defined: // as in ctx.env.NAME?.trim()
			g.add(result, v)
			fallthrough
		default:
			g.add(result, summaryOf(v))
			g.derive(result, arguments...)
		}
	})
}

// callContainer connects a call of a built-in method of a Container, and reports whether it knows the method.
func (g *Graph) callContainer(v Value, method string, arguments []*cell, result *cell) bool {
	c := g.containers[v.Node]
	switch method {
	case "filter", "slice", "values", "sort", "reverse":
		g.add(result, v)
		return true
	case "includes", "indexOf", "has", "some", "every", "join":
	case "find", "findLast", "get", "at", "pop", "shift":
		g.flow(c.elements, result)
	case "push", "unshift", "add":
		for _, argument := range arguments {
			g.flow(argument, c.unnamed)
		}
	case "set":
		if len(arguments) > 0 { // one may be a spread
			g.flow(arguments[0], c.keys)
			g.flow(arguments[len(arguments)-1], c.unnamed)
		}
	default:
		return false
	}
	g.add(result, Value{Kind: Unknown})
	return true
}
