package rewrite

import (
	"slices"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/unistring"
)

// Patterns turns the literals of regular expressions into calls, so that the engine does not compile them. It
// returns those literals. All code that runs in a realm needs this, as its last change.
func Patterns(tree *ast.Program) (literals []*ast.RegExpLiteral) {
	nodes := nodesOf(tree)
	chained := linksOfChains(nodes)
	for _, node := range nodes {
		for e := range operandsOf(node) {
			if literal, ok := (*e).(*ast.RegExpLiteral); ok {
				*e, literals = createPattern(literal, node), append(literals, literal)
			}
		}
		announceLastIndex(node, chained)
	}
	return literals
}

func createPattern(literal *ast.RegExpLiteral, parent any) ast.Expression {
	create := NewPattern
	if isProperty(parent, "exec", "test") && !strings.ContainsAny(literal.Flags, "gy") { // the script never gets the object
		create = Pattern
	}
	written := &ast.StringLiteral{Idx: literal.Idx, Value: unistring.NewFromString(literal.Flags + "/" + literal.Pattern)}
	return call(create, literal.Idx, written)
}

// announceLastIndex turns a.lastIndex into LastIndex(a).lastIndex. An optional chain cannot be assigned to.
func announceLastIndex(node any, chained map[ast.Expression]bool) {
	if dot, ok := node.(*ast.DotExpression); ok && isProperty(dot, "lastIndex") && !chained[dot] {
		if _, inherited := dot.Left.(*ast.SuperExpression); !inherited {
			dot.Left = call(LastIndex, dot.Identifier.Idx, dot.Left)
		}
	}
}

func isProperty(node any, names ...unistring.String) bool {
	dot, ok := node.(*ast.DotExpression)
	return ok && slices.Contains(names, dot.Identifier.Name)
}
