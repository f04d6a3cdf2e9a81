package srcfile

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"
)

// AlwaysReturns reports whether execution never continues after a statement. It returns
// false for statements that it does not know.
func AlwaysReturns(statement ast.Statement) bool {
	switch st := statement.(type) {
	case *ast.ReturnStatement, *ast.ThrowStatement:
		return true
	case *ast.BlockStatement:
		return st != nil && slices.ContainsFunc(st.List, AlwaysReturns)
	case *ast.IfStatement:
		return st.Alternate != nil && AlwaysReturns(st.Consequent) && AlwaysReturns(st.Alternate)
	case *ast.TryStatement:
		if st.Finally != nil && AlwaysReturns(st.Finally) {
			return true
		}
		return AlwaysReturns(st.Body) && (st.Catch == nil || AlwaysReturns(st.Catch.Body))
	case *ast.SwitchStatement:
		return switchAlwaysReturns(st)
	case *ast.LabelledStatement:
		return AlwaysReturns(st.Statement)
	case *ast.WhileStatement:
		return isTrue(st.Test) && !hasBreak(st.Body)
	case *ast.ForStatement:
		return st.Test == nil && !hasBreak(st.Body)
	}
	return false
}

func isTrue(e ast.Expression) bool {
	b, ok := e.(*ast.BooleanLiteral)
	return ok && b.Value
}

// switchAlwaysReturns reports whether a switch has a default, no case with a break, and
// a last case that always returns.
func switchAlwaysReturns(st *ast.SwitchStatement) bool {
	if st.Default < 0 || len(st.Body) == 0 {
		return false
	}
	for _, c := range st.Body {
		if slices.ContainsFunc(c.Consequent, hasBreak) {
			return false
		}
	}
	return slices.ContainsFunc(st.Body[len(st.Body)-1].Consequent, AlwaysReturns)
}

// hasBreak reports whether a statement contains a break, including one of an inner
// loop.
func hasBreak(statement ast.Statement) (found bool) {
	Walk(statement, func(node any) bool {
		if branch, ok := node.(*ast.BranchStatement); ok && branch.Token == token.BREAK {
			found = true
		}
		return !found
	})
	return found
}
