package rewrite

import (
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/engine/srcfile"
)

// LocalURL is the global function that gets the value of URL in new URL(...), if the script uses only standard
// properties of the result, and so never sees the object itself. Its second argument says whether that also holds for
// searchParams. It returns an equivalent constructor.
const LocalURL = "%localURL"

// maxFunctionSize limits the time and the memory for following the variables of a function, in bytes of its source.
const maxFunctionSize = 16 << 10

// LocalURLs passes the callee of new URL(...) through [LocalURL] where it can. It follows [Script].
func LocalURLs(tree *ast.Program) {
	srcfile.Walk(tree.Body, func(node any) bool {
		function, _ := node.(ast.Expression)
		if srcfile.FunctionOf(function).Body == nil || function.Idx1()-function.Idx0() > maxFunctionSize {
			return true
		}
		localizeURLsIn(function)
		return false
	})
}

func localizeURLsIn(function ast.Expression) {
	var index *usage
	srcfile.Walk(function, func(node any) bool {
		n, ok := node.(*ast.NewExpression)
		if !ok || !srcfile.IsIdentifier(n.Callee, "URL") {
			return true
		}
		if index == nil {
			index = usageIn(function)
		}
		url, at := urlUsage{usage: index}, n.Callee.Idx0()
		if checkpoint, ok := index.parents[n].(*ast.CallExpression); ok && checked(checkpoint) == n &&
			!slices.ContainsFunc(index.holders(checkpoint), url.shows) {
			n.Callee = call(LocalURL, at, n.Callee, &ast.BooleanLiteral{Idx: at, Value: !url.showsParams})
		}
		return true
	})
}

// A urlUsage collects what a function does with one URL.
type urlUsage struct {
	*usage
	showsParams bool
}

// shows reports whether the script gets more than standard properties from an expression whose value is the URL.
func (u *urlUsage) shows(e ast.Expression) bool {
	switch parent := u.parents[e].(type) {
	case *ast.DotExpression:
		if isProperty(parent, "searchParams") {
			u.noteParams(u.holders(parent))
		}
		return !IsURLProperty(parent.Identifier.Name.String()) && !u.isCalled(e, "toString")
	case *ast.Binding:
		pattern, ok := parent.Target.(*ast.ObjectPattern)
		return !ok || pattern.Rest != nil || slices.ContainsFunc(pattern.Properties, func(p ast.Property) bool {
			if srcfile.KeyOf(p) == "searchParams" {
				u.noteParams(u.usesOf(valueOf(p), parent))
			}
			return !IsURLProperty(srcfile.KeyOf(p))
		})
	}
	return true
}

// noteParams looks at the expressions whose value is searchParams. The methods that it accepts are those written in Go.
func (u *urlUsage) noteParams(holders []ast.Expression) {
	u.showsParams = u.showsParams || slices.ContainsFunc(holders, func(e ast.Expression) bool {
		return !u.isCalled(e, "get", "getAll", "has", "set", "append", "delete", "sort", "toString")
	})
}

// IsURLProperty reports whether a name is that of a standard property of a URL.
func IsURLProperty(name string) bool {
	return slices.Contains([]string{
		"href", "origin", "protocol", "username", "password", "host", "hostname", "port", "pathname", "search", "searchParams", "hash",
	}, name)
}
