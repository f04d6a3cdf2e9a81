package rewrite

import (
	"github.com/dop251/goja/ast"
)

// Require is the global function that gets a value and the number of its expression. It returns the value, or
// throws if it stands for a missing variable of ctx.env.
const Require = "%require"

// RequireVariables passes some expressions of a tree through [Require]. required has them, with their numbers.
// It must be the first change of the tree.
func RequireVariables(tree *ast.Program, required map[ast.Expression]int) {
	if len(required) == 0 {
		return
	}
	numbers := make(map[ast.Expression]*ast.NumberLiteral)
	for e, number := range required {
		numbers[e] = &ast.NumberLiteral{Idx: e.Idx0(), Value: int64(number)}
	}
	for _, node := range nodesOf(tree) {
		if chain, ok := node.(*ast.OptionalChain); ok && hasRequiredLink(chain, numbers) {
			unchain(chain, numbers)
		}
	}
	for _, node := range nodesOf(tree) {
		for e := range operandsOf(node) {
			number := numbers[*e]
			if number == nil {
				continue
			}
			if spread, ok := (*e).(*ast.SpreadElement); ok { // Require looks into an array
				e = &spread.Expression
				*e = &ast.ArrayLiteral{LeftBracket: spread.Idx0(), Value: []ast.Expression{&ast.SpreadElement{Expression: *e}}, RightBracket: spread.Idx0()}
			}
			*e = call(Require, (*e).Idx0(), *e, number)
		}
	}
}

func hasRequiredLink(chain *ast.OptionalChain, numbers map[ast.Expression]*ast.NumberLiteral) bool {
	for link := &chain.Expression; link != nil; link = previousLink(*link) {
		if numbers[*link] != nil {
			return true
		}
	}
	return false
}

// unchain frees the required links of an optional chain, so that they can become arguments. It turns a?.b.c()
// into Hold(a) == null ? void null : Hold().b.c(). The ?. of a call stays, since a method would lose its object;
// a link after it is undefined if the call is skipped.
func unchain(chain *ast.OptionalChain, numbers map[ast.Expression]*ast.NumberLiteral) {
	isCallee := false
	for link := &chain.Expression; link != nil; link = previousLink(*link) {
		if optional, ok := (*link).(*ast.Optional); ok && !isCallee {
			before := splitChain(chain, link)
			numbers[*link] = numbers[optional]
			unchain(before, numbers)
			return
		}
		_, isCallee = (*link).(*ast.CallExpression)
	}
}
