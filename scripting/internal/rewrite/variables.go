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
	chained := linksOfChains(nodes)
	for _, node := range nodes {
		for e := range operandsOf(node) {
			if names[*e] == nil || chained[*e] || isSpread(*e) {
				continue
			}
			at, arguments := (*e).Idx0(), []ast.Expression{*e}
			for _, name := range names[*e] {
				arguments = append(arguments, &ast.StringLiteral{Idx: at, Value: unistring.NewFromString(name)})
			}
			*e = call(Require, at, arguments...)
		}
	}
}
