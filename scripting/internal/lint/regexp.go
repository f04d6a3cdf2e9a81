package lint

import (
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"

	"outrider/scripting/internal/srcfile"
)

// checkRegexps rejects regular expressions that the engine silently misinterprets
// (\p{...}), and those that need backtracking, which a malicious request can make
// arbitrarily slow, unless they are allowed.
func checkRegexps(s *srcfile.File, tree *ast.Program, backtracking bool) (err error) {
	srcfile.Walk(tree.Body, func(node any) bool {
		pattern, at := regexpOf(node)
		if err == nil && pattern != "" {
			if message := patternError(pattern, backtracking); message != "" {
				err = s.ErrorAt(s.At(at), message)
			}
		}
		return err == nil
	})
	return err
}

// regexpOf returns the pattern of a regular expression literal or of new RegExp("...").
func regexpOf(node any) (pattern string, at file.Idx) {
	var callee ast.Expression
	var arguments []ast.Expression
	switch node := node.(type) {
	case *ast.RegExpLiteral:
		return node.Pattern, node.Idx
	case *ast.NewExpression:
		callee, arguments = node.Callee, node.ArgumentList
	case *ast.CallExpression:
		callee, arguments = node.Callee, node.ArgumentList
	}
	if callee == nil || !srcfile.IsIdentifier(callee, "RegExp") || len(arguments) == 0 {
		return "", 0
	}
	if text, ok := arguments[0].(*ast.StringLiteral); ok {
		return text.Value.String(), text.Idx
	}
	return "", 0
}

// patternError returns the reason to reject a pattern, or "".
func patternError(pattern string, backtracking bool) string {
	inClass := false
	for i := 0; i < len(pattern); i++ {
		rest := pattern[i:]
		switch {
		case strings.HasPrefix(rest, `\p{`), strings.HasPrefix(rest, `\P{`):
			return `\p{...} is not supported by this engine, which would misinterpret it: write the characters out, such as [a-zà-ÿ]`
		case rest[0] == '\\' && len(rest) > 1:
			if isBackReference(rest[1], inClass) && !backtracking {
				return "this regular expression needs backtracking (a back-reference), which a malicious request can make slow: rewrite it, or set script.allow.backtracking"
			}
			i++
		case rest[0] == '[':
			inClass = true
		case rest[0] == ']':
			inClass = false
		case !inClass && !backtracking && isLookaround(rest):
			return "this regular expression needs backtracking (lookahead or lookbehind), which a malicious request can make slow: rewrite it, or set script.allow.backtracking"
		}
	}
	return ""
}

// isBackReference reports whether an escape is \1 or \k<name>.
func isBackReference(escaped byte, inClass bool) bool {
	return !inClass && (escaped >= '1' && escaped <= '9' || escaped == 'k')
}

func isLookaround(rest string) bool {
	for _, group := range []string{"(?=", "(?!", "(?<=", "(?<!"} {
		if strings.HasPrefix(rest, group) {
			return true
		}
	}
	return false
}
