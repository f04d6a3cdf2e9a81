package plain

import (
	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/srcfile"
)

// function returns the parameters and the body of a function: a block or an expression.
func (t *translator) function(f ast.Expression) ([]*ast.Binding, ast.Node) {
	parts := srcfile.FunctionOf(f)
	switch {
	case parts.Body == nil:
		panic(refusal{message: "a route that is not a plain function"})
	case parts.Async || parts.Generator:
		t.refuse(f, "this kind of function")
	case parts.Parameters.Rest != nil:
		t.refuse(f, "rest parameters")
	}
	for _, p := range parts.Parameters.List {
		if p.Initializer != nil {
			t.refuse(p, "default parameter values")
		}
	}
	return parts.Parameters.List, parts.Body
}

func (t *translator) functionBody(body ast.Node, in *lexicalScope) statement {
	switch body := body.(type) {
	case *ast.ExpressionBody:
		result := t.expression(body.Expression, in)
		return func(c *call) (value, flow) { return result(c), returned }
	case *ast.BlockStatement:
		return t.steps(body.List, in)
	}
	t.refuse(body, "this kind of function")
	return nil
}

func isFunctionLiteral(e ast.Expression) bool { return srcfile.FunctionOf(e).Body != nil }

// inline translates a call of a function that the script declares.
func (t *translator) inline(e *ast.CallExpression, name string, f ast.Expression, declared, in *lexicalScope) expression {
	if t.functions[name] {
		t.refuse(e, "%s calls itself", name)
	}
	arguments := make([]expression, len(e.ArgumentList))
	for i, a := range e.ArgumentList {
		arguments[i] = t.expression(a, in)
	}
	t.functions[name] = true
	defer delete(t.functions, name)
	return t.apply(f, declared, arguments)
}

// apply translates the body of a function for these arguments.
func (t *translator) apply(f ast.Expression, declared *lexicalScope, arguments []expression) expression {
	parameters, body := t.function(f)
	inside := &lexicalScope{outer: declared, names: make(map[string]*binding)}
	var steps []func(*call)
	for i, p := range parameters {
		from := always(value{})
		if i < len(arguments) {
			from = arguments[i]
		}
		steps = append(steps, t.bind(inside, p.Target, from, nil)...)
	}
	for _, unused := range arguments[min(len(parameters), len(arguments)):] { // may throw, or draw a random number
		steps = append(steps, func(c *call) { unused(c) })
	}
	run := t.functionBody(body, inside)
	return func(c *call) value {
		for _, step := range steps {
			step(c)
		}
		result, _ := run(c)
		return result
	}
}
