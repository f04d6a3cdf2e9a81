package flow

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"
)

// cellOf returns the cell of an expression, and connects it on first use. nil stands for undefined.
func (g *Graph) cellOf(e ast.Expression) *cell {
	if e == nil {
		return g.constant(Fixed)
	}
	c := g.cells[e]
	if c == nil {
		g.job.Grow(stepMemory)
		c = g.evaluate(e)
		g.cells[e] = c
	}
	return c
}

func (g *Graph) cellsOf(list []ast.Expression) []*cell {
	cells := make([]*cell, len(list))
	for i, e := range list {
		cells[i] = g.cellOf(e)
	}
	return cells
}

func (g *Graph) evaluate(e ast.Expression) *cell {
	switch e := e.(type) {
	case *ast.Identifier:
		return g.identifier(e)
	case *ast.StringLiteral, *ast.RegExpLiteral:
		return g.create(Literal, e)
	case *ast.NumberLiteral:
		if (Value{Node: e}).Status() != 0 {
			return g.create(Literal, e)
		}
		return g.constant(Fixed)
	case *ast.BooleanLiteral, *ast.NullLiteral:
		return g.constant(Fixed)
	case *ast.TemplateLiteral:
		result := g.constant(Fixed)
		g.derive(result, append(g.cellsOf(e.Expressions), g.cellOf(e.Tag))...)
		return result
	case *ast.FunctionLiteral, *ast.ArrowFunctionLiteral:
		g.functionOf(e)
		return g.create(Function, e)
	case *ast.ArrayLiteral:
		return g.array(e)
	case *ast.ObjectLiteral:
		return g.object(e)
	case *ast.ClassLiteral:
		return g.class(e)
	case *ast.ThisExpression, *ast.SuperExpression:
		return g.names.this[e]
	case *ast.SpreadElement:
		elements := g.elementsOf(g.cellOf(e.Expression))
		elements.spread = true
		return elements
	case *ast.Optional:
		return g.cellOf(e.Expression)
	case *ast.OptionalChain:
		return g.cellOf(e.Expression)
	case *ast.SequenceExpression:
		return g.cellOf(e.Sequence[len(e.Sequence)-1])
	case *ast.ConditionalExpression:
		result := new(cell)
		g.flow(g.cellOf(e.Consequent), result)
		g.flow(g.cellOf(e.Alternate), result)
		return result
	case *ast.DotExpression:
		return g.member(g.cellOf(e.Left), e.Identifier.Name.String(), &e.Identifier)
	case *ast.PrivateDotExpression:
		return g.member(g.cellOf(e.Left), keyOf(&e.Identifier), &e.Identifier)
	case *ast.BracketExpression:
		return g.member(g.cellOf(e.Left), keyOf(e.Member), e.Member)
	case *ast.UnaryExpression:
		return g.unary(e)
	case *ast.BinaryExpression:
		return g.binary(e.Operator, g.cellOf(e.Left), g.cellOf(e.Right))
	case *ast.AssignExpression:
		result := g.cellOf(e.Right)
		if e.Operator != token.ASSIGN {
			result = g.binary(e.Operator, g.cellOf(e.Left), result)
		}
		g.assign(e.Left, result)
		return result
	case *ast.CallExpression:
		return g.call(e)
	case *ast.NewExpression:
		return g.construct(e)
	}
	return g.constant(Unknown)
}

func (g *Graph) identifier(id *ast.Identifier) *cell {
	if variable := g.names.variable(id); variable != nil {
		g.usageOf(id).mentions++
		return variable
	}
	if slices.Contains([]string{"undefined", "NaN", "Infinity", "Math", "Date", "Number", "parseInt", "parseFloat"}, id.Name.String()) {
		return g.constant(Fixed)
	}
	return g.constant(Unknown)
}

// Global returns the name of a global that the script does not declare, or of its member, such as
// Object.keys; "" for other expressions.
func (g *Graph) Global(e ast.Expression) string {
	member := ""
	if dot, ok := e.(*ast.DotExpression); ok {
		e, member = dot.Left, "."+dot.Identifier.Name.String()
	}
	if id, ok := e.(*ast.Identifier); ok && g.names.variable(id) == nil {
		return id.Name.String() + member
	}
	return ""
}

func (g *Graph) unary(e *ast.UnaryExpression) *cell {
	result := new(cell)
	g.derive(result, g.cellOf(e.Operand))
	if e.Operator == token.PLUS || e.Operator == token.MINUS {
		g.flowOnly(g.cellOf(e.Operand), result, Variable)
	}
	return result
}

func (g *Graph) binary(operator token.Token, left, right *cell) *cell {
	result := new(cell)
	switch operator {
	case token.LOGICAL_OR, token.COALESCE:
		return g.withDefault(left, right, operator == token.LOGICAL_OR || g.isEmptyText(right))
	case token.LOGICAL_AND:
		g.flow(left, result)
		g.flow(right, result)
	case token.MINUS, token.MULTIPLY, token.SLASH, token.REMAINDER:
		g.flowOnly(left, result, Variable)
		g.flowOnly(right, result, Variable)
		fallthrough
	default:
		g.derive(result, left, right)
	}
	return result
}
