package plain

import (
	"cmp"
	"math"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/jsvalue"
)

func (t *translator) unary(e *ast.UnaryExpression, in *lexicalScope) expression {
	if _, literal := e.Operand.(*ast.NumberLiteral); literal && e.Operator == token.VOID {
		return always(value{}) // the bundler writes undefined as void 0
	}
	switch e.Operator {
	case token.NOT:
		test := t.condition(e, in)
		return func(c *call) value { return jsvalue.Boolean(test(c)) }
	case token.MINUS:
		operand := t.expression(e.Operand, in)
		return func(c *call) value { return jsvalue.Number(-numeric(operand(c))) }
	}
	t.refuse(e, "the operator %s", e.Operator)
	return nil
}

func numeric(v value) float64 {
	if v.Kind != jsvalue.KindNumber {
		jsvalue.LeaveToEngine()
	}
	return v.Number
}

func (t *translator) binary(e *ast.BinaryExpression, in *lexicalScope) expression {
	if test := t.comparison(e, in); test != nil {
		return func(c *call) value { return jsvalue.Boolean(test(c)) }
	}
	left, right := t.expression(e.Left, in), t.expression(e.Right, in)
	switch e.Operator {
	case token.LOGICAL_AND:
		return func(c *call) value {
			if v := left(c); !v.Truthy() {
				return v
			}
			return right(c)
		}
	case token.LOGICAL_OR:
		return func(c *call) value {
			if v := left(c); v.Truthy() {
				return v
			}
			return right(c)
		}
	case token.COALESCE:
		return func(c *call) value {
			if v := left(c); !v.IsNothing() {
				return v
			}
			return right(c)
		}
	case token.PLUS:
		return func(c *call) value { return add(left(c), right(c)) }
	}
	if compute := arithmetic(e.Operator); compute != nil {
		return func(c *call) value {
			l := left(c)
			return compute(l, right(c))
		}
	}
	t.refuse(e, "the operator %s", e.Operator)
	return nil
}

// looselyEqual is ==, except between different kinds, where JavaScript converts.
func looselyEqual(a, b value) bool {
	if a.IsNothing() || b.IsNothing() {
		return a.IsNothing() && b.IsNothing()
	}
	if a.Kind != b.Kind {
		jsvalue.LeaveToEngine()
	}
	return a.Equals(b)
}

func add(a, b value) value {
	if a.Kind == jsvalue.KindNumber && b.Kind == jsvalue.KindNumber {
		return jsvalue.Number(a.Number + b.Number)
	}
	if a.Kind != jsvalue.KindText && b.Kind != jsvalue.KindText {
		jsvalue.LeaveToEngine()
	}
	return value{Kind: jsvalue.KindText, Text: a.Format() + b.Format()}
}

// arithmetic returns the function of an operator; nil if it is not supported.
func arithmetic(operator token.Token) func(a, b value) value {
	compute := map[token.Token]func(a, b float64) float64{
		token.MINUS:     func(a, b float64) float64 { return a - b },
		token.MULTIPLY:  func(a, b float64) float64 { return a * b },
		token.SLASH:     divide,
		token.REMAINDER: math.Mod,
	}[operator]
	if compute != nil {
		return func(a, b value) value { return jsvalue.Number(compute(numeric(a), numeric(b))) }
	}
	compare := map[token.Token]func(order int) bool{
		token.LESS:             func(order int) bool { return order < 0 },
		token.LESS_OR_EQUAL:    func(order int) bool { return order <= 0 },
		token.GREATER:          func(order int) bool { return order > 0 },
		token.GREATER_OR_EQUAL: func(order int) bool { return order >= 0 },
	}[operator]
	if compare == nil {
		return nil
	}
	return func(a, b value) value {
		if a.Kind == jsvalue.KindText && b.Kind == jsvalue.KindText {
			return jsvalue.Boolean(compare(strings.Compare(a.RequireASCII(), b.RequireASCII())))
		}
		x, y := numeric(a), numeric(b)
		if math.IsNaN(x) || math.IsNaN(y) {
			return jsvalue.Boolean(false)
		}
		return jsvalue.Boolean(compare(cmp.Compare(x, y)))
	}
}

// divide leaves a division by -0 to the engine, whose integer products lose the sign of a zero.
func divide(a, b float64) float64 {
	if b == 0 && math.Signbit(b) {
		jsvalue.LeaveToEngine()
	}
	return a / b
}
