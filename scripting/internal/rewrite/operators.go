package rewrite

import (
	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"
	"github.com/dop251/goja/unistring"
)

// hideConstantCondition turns false && f() into Check(false) && f(). If the result is unused, the engine
// would leave the constant on its stack, which shifts the variables and operands after it.
func hideConstantCondition(node any) {
	if e, ok := node.(*ast.BinaryExpression); ok && e.Operator == token.LOGICAL_AND && mayBeConstant(e.Left) {
		e.Left = call(Check, e.Left.Idx0(), e.Left)
	}
}

func mayBeConstant(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.BooleanLiteral, *ast.NumberLiteral, *ast.StringLiteral, *ast.NullLiteral:
		return true
	case *ast.UnaryExpression:
		return mayBeConstant(e.Operand)
	case *ast.BinaryExpression:
		maySkipRight := e.Operator == token.LOGICAL_AND || e.Operator == token.LOGICAL_OR || e.Operator == token.COALESCE
		return mayBeConstant(e.Left) && (maySkipRight || mayBeConstant(e.Right))
	}
	return false
}

// reduceProducts passes the products that a bitwise operator gets through [LowBits]. The engine loses the low
// bits of numbers from 2^63, which a hash such as (h * 2654435761) >>> 0 reaches.
func reduceProducts(nodes []any) {
	variables := productVariables(nodes)
	reduced := func(e ast.Expression) ast.Expression {
		if variables.isProduct(e) {
			return call(LowBits, e.Idx0(), e)
		}
		return e
	}
	for _, node := range nodes {
		switch n := node.(type) {
		case *ast.UnaryExpression:
			if n.Operator == token.BITWISE_NOT {
				n.Operand = reduced(n.Operand)
			}
		case *ast.BinaryExpression:
			if isBitwise(n.Operator) {
				n.Left, n.Right = reduced(n.Left), reduced(n.Right)
			}
		case *ast.AssignExpression:
			if !isBitwise(n.Operator) {
				continue
			}
			n.Right = reduced(n.Right)
			if id, ok := n.Left.(*ast.Identifier); ok && variables[id.Name] {
				n.Operator, n.Right = token.ASSIGN, &ast.BinaryExpression{Operator: n.Operator, Left: reduced(id), Right: n.Right}
			}
		}
	}
}

// products has the names of the variables to which a product is assigned, in any scope.
type products map[unistring.String]bool

func productVariables(nodes []any) products {
	p := make(products)
	for _, node := range nodes {
		switch n := node.(type) {
		case *ast.Binding:
			if id, ok := n.Target.(*ast.Identifier); ok && p.isProduct(n.Initializer) {
				p[id.Name] = true
			}
		case *ast.AssignExpression:
			if id, ok := n.Left.(*ast.Identifier); ok && p.isProduct(n) {
				p[id.Name] = true
			}
		}
	}
	return p
}

// isProduct reports whether an expression may be a product, or a sum with one.
func (p products) isProduct(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.Identifier:
		return p[e.Name]
	case *ast.AssignExpression:
		return e.Operator == token.MULTIPLY || !isBitwise(e.Operator) && p.isProduct(e.Right)
	case *ast.BinaryExpression:
		isSum := e.Operator == token.PLUS || e.Operator == token.MINUS
		return e.Operator == token.MULTIPLY || isSum && (p.isProduct(e.Left) || p.isProduct(e.Right))
	}
	return false
}

func isBitwise(operator token.Token) bool {
	switch operator {
	case token.AND, token.OR, token.EXCLUSIVE_OR, token.SHIFT_LEFT, token.SHIFT_RIGHT, token.UNSIGNED_SHIFT_RIGHT:
		return true
	}
	return false
}
