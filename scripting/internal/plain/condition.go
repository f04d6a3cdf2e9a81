package plain

import (
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/jsvalue"
)

// A condition is an expression of which only the truth matters. Most scripts consist of
// conditions, so the usual ones avoid the values in between.
type condition func(*call) bool

func (t *translator) condition(e ast.Expression, in *lexicalScope) condition {
	switch e := e.(type) {
	case *ast.UnaryExpression:
		if e.Operator == token.NOT {
			test := t.condition(e.Operand, in)
			return func(c *call) bool { return !test(c) }
		}
	case *ast.BinaryExpression:
		if test := t.comparison(e, in); test != nil {
			return test
		}
		switch e.Operator {
		case token.LOGICAL_AND:
			left, right := t.condition(e.Left, in), t.condition(e.Right, in)
			return func(c *call) bool { return left(c) && right(c) }
		case token.LOGICAL_OR:
			left, right := t.condition(e.Left, in), t.condition(e.Right, in)
			return func(c *call) bool { return left(c) || right(c) }
		}
	case *ast.CallExpression:
		if test := t.textTest(e, in); test != nil {
			return test
		}
	}
	result := t.expression(e, in)
	return func(c *call) bool { return result(c).Truthy() }
}

// comparison translates ===, !==, == and !=; it returns nil for other operators.
func (t *translator) comparison(e *ast.BinaryExpression, in *lexicalScope) condition {
	var equal func(a, b value) bool
	switch e.Operator {
	case token.STRICT_EQUAL, token.STRICT_NOT_EQUAL:
		equal = value.Equals
	case token.EQUAL, token.NOT_EQUAL:
		equal = looselyEqual
	default:
		return nil
	}
	negated := e.Operator == token.STRICT_NOT_EQUAL || e.Operator == token.NOT_EQUAL
	left := t.expression(e.Left, in)
	if literal, ok := e.Right.(*ast.StringLiteral); ok && e.Operator != token.EQUAL && e.Operator != token.NOT_EQUAL {
		wanted := t.literalText(literal, literal.Value.String()).Text
		return func(c *call) bool {
			v := left(c)
			return (v.Kind == jsvalue.KindText && v.Text == wanted) != negated
		}
	}
	right := t.expression(e.Right, in)
	return func(c *call) bool { return equal(left(c), right(c)) != negated }
}

// textTest translates s.startsWith('...') and similar calls with a constant string; it returns
// nil for other calls.
func (t *translator) textTest(e *ast.CallExpression, in *lexicalScope) condition {
	method, ok := e.Callee.(*ast.DotExpression)
	if !ok || len(e.ArgumentList) != 1 {
		return nil
	}
	literal, ok := e.ArgumentList[0].(*ast.StringLiteral)
	if !ok {
		return nil
	}
	test := map[string]func(s, part string) bool{
		"startsWith": strings.HasPrefix, "endsWith": strings.HasSuffix, "includes": strings.Contains,
	}[method.Identifier.Name.String()]
	if test == nil {
		return nil
	}
	if t.isProperty(method.Left, "path", in) && method.Identifier.Name == "startsWith" {
		prefix := t.literalText(literal, literal.Value.String()).Text
		return func(c *call) bool { return strings.HasPrefix(c.readPath(), prefix) }
	}
	of, part := t.chain(method.Left, in), t.literalText(literal, literal.Value.String())
	includes := method.Identifier.Name == "includes"
	return func(c *call) bool {
		v, ended := of(c)
		if l, ok := v.Ref.(*jsvalue.List); ok && includes && !ended {
			return searchList(l, "includes", part).Truthy()
		}
		return !ended && test(v.RequireText(), part.Text)
	}
}

// isProperty reports whether an expression is a property of req.
func (t *translator) isProperty(e ast.Expression, name string, in *lexicalScope) bool {
	member, ok := e.(*ast.DotExpression)
	if !ok || member.Identifier.Name.String() != name {
		return false
	}
	host := t.host(member.Left, in)
	return host == "req"
}

// host returns the name of the host object that an expression stands for; "" if it is another
// value.
func (t *translator) host(e ast.Expression, in *lexicalScope) string {
	if id, ok := e.(*ast.Identifier); ok {
		if b := in.find(id.Name.String()); b != nil && b.ready && b.constant != nil && b.constant.Kind == jsvalue.KindHost {
			return b.constant.Text
		}
	}
	return ""
}
