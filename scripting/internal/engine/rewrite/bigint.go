package rewrite

import (
	"math/big"
	"slices"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"
)

// checkBigInts turns a ** b into Operands(a, b) ** Hold(), for the operators whose time a client's BigInt can
// make unlimited: powers, shifts, and comparisons, which convert a text. Scripts without BigInts do not pay for it.
func checkBigInts(nodes []any) {
	if !usesBigInts(nodes) {
		return
	}
	for _, node := range nodes {
		switch n := node.(type) {
		case *ast.BinaryExpression:
			if (grows(n.Operator) || converts(n.Operator)) && !isPlain(n.Left) && !isPlain(n.Right) {
				n.Left, n.Right = operands(n.Left, n.Right, n.Operator)
			}
		case *ast.AssignExpression:
			if grows(n.Operator) && !isPlain(n.Right) { // its target cannot be read twice, so 2n stands in for it
				check, right := operands(&ast.NumberLiteral{Idx: n.Idx0(), Value: big.NewInt(2)}, n.Right, n.Operator)
				n.Right = &ast.SequenceExpression{Sequence: []ast.Expression{check, right}}
			}
		}
	}
}

// usesBigInts leaves out typeof BigInt, by which libraries only look for the feature.
func usesBigInts(nodes []any) bool {
	uses := 0
	for _, node := range nodes {
		if n, ok := node.(*ast.UnaryExpression); ok && n.Operator == token.TYPEOF && mayMakeBigInt(n.Operand) {
			uses--
		} else if mayMakeBigInt(node) {
			uses++
		}
	}
	return uses > 0
}

func mayMakeBigInt(node any) bool {
	var name string
	switch n := node.(type) {
	case *ast.NumberLiteral:
		_, ok := n.Value.(*big.Int)
		return ok
	case *ast.Identifier:
		name = n.Name.String()
	case *ast.DotExpression:
		name = n.Identifier.Name.String()
	}
	return name == "BigInt" || strings.Contains(name, "BigInt64") || strings.Contains(name, "BigUint64")
}

func grows(operator token.Token) bool {
	return operator == token.EXPONENT || operator == token.SHIFT_LEFT || operator == token.SHIFT_RIGHT
}

func converts(operator token.Token) bool {
	return slices.Contains([]token.Token{token.EQUAL, token.NOT_EQUAL, token.LESS, token.GREATER, token.LESS_OR_EQUAL, token.GREATER_OR_EQUAL}, operator)
}

// isPlain reports whether an operand is evidently neither a BigInt nor a client's text.
func isPlain(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.NumberLiteral:
		return !mayMakeBigInt(e)
	case *ast.StringLiteral, *ast.NullLiteral, *ast.BooleanLiteral:
		return true
	}
	return false
}

func operands(left, right ast.Expression, operator token.Token) (newLeft, newRight ast.Expression) {
	at := left.Idx0()
	return call(Operands, at, left, right, &ast.NumberLiteral{Idx: at, Value: int64(operator)}), call(Hold, at)
}
