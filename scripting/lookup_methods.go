package scripting

import (
	"slices"
	"sync"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"

	"outrider/scripting/internal/call/input"
	"outrider/scripting/internal/engine/srcfile"
)

// isLookupMethod reports whether a name is that of a method of req.query.
func isLookupMethod(name string) bool {
	return name == "get" || name == "has" || name == "getAll" || name == "forEach" || name == "toString"
}

// noteListed prepares for a copy of parameters or cookies, one of which may have the name of a method.
func (l *lookup) noteListed(names []string) {
	if l.kind != input.LookupHeaders && slices.ContainsFunc(names, isLookupMethod) {
		l.listedMethod, l.view.listedAt = true, l.view.rt.JS.CaptureCallStack(1, nil)
	}
}

// isCopying reports whether the script is reading a listed name as data: in the operation that has listed it, such
// as Object.entries or a spread, or as in query[name]. The engine asks for query.has in the same way, so only the
// place in the code tells them apart.
func (l *lookup) isCopying() bool {
	rt := l.view.rt
	at := rt.JS.CaptureCallStack(1, nil)
	return slices.Equal(at, l.view.listedAt) || rt.script.computedReads()[rt.script.source.Innermost(at)]
}

// computedReadsIn returns a function that gives the places of expressions such as a[b]. It resolves them on its first
// call, which few scripts ever need. It leaves out a[b].get, since the engine reports that call at the same place.
func computedReadsIn(code *srcfile.File, body []ast.Statement) func() map[srcfile.Position]bool {
	var found []file.Idx
	receivers := make(map[ast.Expression]bool)
	srcfile.Walk(body, func(node any) bool {
		switch n := node.(type) {
		case *ast.DotExpression:
			receivers[n.Left] = isLookupMethod(n.Identifier.Name.String())
		case *ast.Optional:
			receivers[n.Expression] = receivers[n]
		case *ast.BracketExpression:
			if _, isConstant := n.Member.(*ast.StringLiteral); !isConstant && !receivers[n] {
				found = append(found, n.LeftBracket)
			}
		}
		return true
	})
	return sync.OnceValue(func() map[srcfile.Position]bool {
		places := make(map[srcfile.Position]bool)
		for _, at := range found {
			places[code.At(at)] = true
		}
		return places
	})
}
