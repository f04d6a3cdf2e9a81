package rewrite

import (
	"regexp/syntax"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/parser"

	"outrider/scripting/internal/srcfile"
)

// Searches describes how a script uses regular expressions.
type Searches struct {
	Backtrack   bool // a literal needs backtracking
	Resume      bool // a literal has the flag g or y, and so searches from its lastIndex
	Unannounced bool // exec may be called without [Pattern] and [Subject], as in exec.call(pattern, text)
}

// NeedsBacktracking reports whether the engine has to leave a pattern to its backtracking matcher.
func NeedsBacktracking(pattern string) bool {
	translated, err := parser.TransformRegExp(pattern, false, false)
	if err == nil {
		_, err = syntax.Parse(translated, syntax.Perl)
	}
	return err != nil
}

// announceSearches turns a.exec(b) into Pattern(a).exec(Subject(b)). The method itself cannot be wrapped: the
// engine would then make all other methods call it, and use its backtracking matcher for them.
func announceSearches(nodes []any, chained map[ast.Expression]bool) (s Searches) {
	announced := make(map[*ast.DotExpression]bool)
	for _, node := range nodes {
		switch n := node.(type) {
		case *ast.CallExpression:
			if dot, ok := n.Callee.(*ast.DotExpression); ok && dot.Identifier.Name == "exec" {
				announced[dot] = announce(n, dot, chained)
			}
		case *ast.DotExpression:
			s.Unannounced = s.Unannounced || n.Identifier.Name == "exec" && !announced[n]
		case *ast.PropertyShort:
			s.Unannounced = s.Unannounced || n.Name.Name == "exec"
		case *ast.StringLiteral:
			s.Unannounced = s.Unannounced || n.Value == "exec"
		case *ast.RegExpLiteral:
			s.Backtrack = s.Backtrack || NeedsBacktracking(n.Pattern)
			s.Resume = s.Resume || strings.ContainsAny(n.Flags, "gy")
		}
	}
	return s
}

// announce rewrites one call of exec, and reports whether its form allows that.
func announce(search *ast.CallExpression, dot *ast.DotExpression, chained map[ast.Expression]bool) bool {
	pattern := &dot.Left
	if optional, ok := dot.Left.(*ast.Optional); ok {
		pattern = &optional.Expression
	}
	_, inherited := dot.Left.(*ast.SuperExpression)
	if inherited || chained[*pattern] && isOptional(*pattern) || len(search.ArgumentList) == 0 || isSpread(search.ArgumentList[0]) {
		return false
	}
	*pattern = call(Pattern, dot.Identifier.Idx, *pattern)
	search.ArgumentList[0] = call(Subject, search.LeftParenthesis, search.ArgumentList[0])
	return true
}

func namesLastIndex(node any) bool {
	dot, ok := node.(*ast.DotExpression)
	return ok && dot.Identifier.Name == "lastIndex"
}

// announcePatterns passes the new regular expressions that may have the flag g or y through [Created].
func announcePatterns(nodes []any) {
	for _, node := range nodes {
		for e := range operandsOf(node) {
			if mayCreateResumingPattern(*e) {
				*e = call(Created, (*e).Idx0(), *e)
			}
		}
	}
}

func mayCreateResumingPattern(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.RegExpLiteral:
		return strings.ContainsAny(e.Flags, "gy")
	case *ast.NewExpression:
		return srcfile.IsIdentifier(e.Callee, "RegExp")
	case *ast.CallExpression:
		return srcfile.IsIdentifier(e.Callee, "RegExp")
	}
	return false
}

// isOptional reports whether a chain has ?. up to this link.
func isOptional(link ast.Expression) bool {
	for e := &link; e != nil; e = previousLink(*e) {
		if _, ok := (*e).(*ast.Optional); ok {
			return true
		}
	}
	return false
}
