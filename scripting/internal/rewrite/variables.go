package rewrite

import (
	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/unistring"
)

// Require is the global function that gets a value and the names of the variables of ctx.env that it may come
// from. It returns the value, or throws if it stands for a missing one.
const Require = "%require"

// RequireVariables passes some expressions of a tree through [Require]. required has them, with their names,
// as nodes of written, which is another parse of the same text. It must be the first change of the tree.
func RequireVariables(tree, written *ast.Program, required map[ast.Expression][]string) {
	if len(required) == 0 {
		return
	}
	nodes, names := nodesOf(tree), make(map[ast.Expression][]string)
	for i, node := range nodesOf(written) {
		e, _ := node.(ast.Expression)
		if variables := required[e]; variables != nil {
			names[nodes[i].(ast.Expression)] = variables
		}
	}
	for _, node := range nodes {
		if chain, ok := node.(*ast.OptionalChain); ok && hasRequiredLink(chain, names) {
			unchain(chain, names)
		}
	}
	for _, node := range nodesOf(tree) {
		for e := range operandsOf(node) {
			variables := names[*e]
			if variables == nil {
				continue
			}
			if spread, ok := (*e).(*ast.SpreadElement); ok { // Require looks into an array
				e = &spread.Expression
				*e = &ast.ArrayLiteral{LeftBracket: spread.Idx0(), Value: []ast.Expression{&ast.SpreadElement{Expression: *e}}, RightBracket: spread.Idx0()}
			}
			at, arguments := (*e).Idx0(), []ast.Expression{*e}
			for _, name := range variables {
				arguments = append(arguments, &ast.StringLiteral{Idx: at, Value: unistring.NewFromString(name)})
			}
			*e = call(Require, at, arguments...)
		}
	}
}

func hasRequiredLink(chain *ast.OptionalChain, names map[ast.Expression][]string) bool {
	for link := &chain.Expression; link != nil; link = previousLink(*link) {
		if names[*link] != nil {
			return true
		}
	}
	return false
}

// unchain frees the required links of an optional chain, so that they can become arguments. It turns a?.b.c()
// into Hold(a) == null ? void null : Hold().b.c(). The ?. of a call stays, since a method would lose its object;
// a link after it is undefined if the call is skipped.
func unchain(chain *ast.OptionalChain, names map[ast.Expression][]string) {
	isCallee := false
	for link := &chain.Expression; link != nil; link = previousLink(*link) {
		if optional, ok := (*link).(*ast.Optional); ok && !isCallee {
			before := splitChain(chain, link)
			names[*link] = names[optional]
			unchain(before, names)
			return
		}
		_, isCallee = (*link).(*ast.CallExpression)
	}
}
