package scripting

import (
	"regexp"
	"slices"
	"strings"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/call/pathprefix"
	"outrider/scripting/internal/engine/srcfile"
)

// nameInPattern matches an escape, a class or a word of a regular expression.
var nameInPattern = regexp.MustCompile(`\\.|\[[^]]*\]|[A-Za-z][\w-]+`)

// longestSpelling leaves out texts such as pages and keys.
const longestSpelling = 200

// mayBeSegment reports whether a string may be compared with one segment of a path. With capitals it is more likely a
// method or a header.
func mayBeSegment(text string) bool {
	return text != "" && 'a' <= text[0] && text[0] <= 'z' && strings.Trim(text, "abcdefghijklmnopqrstuvwxyz0123456789_.-") == ""
}

// spellingsIn returns all that code may compare a path with, in whatever way. A text that serves another purpose costs
// only a decision. compared are the paths that the analysis has found, such as those in regular expressions.
func spellingsIn(body []ast.Statement, compared []string) pathprefix.Spellings {
	paths, names := slices.Clip(compared), []string(nil)
	addPattern := func(pattern string) {
		for _, name := range nameInPattern.FindAllString(pattern, -1) {
			if name[0] != '\\' && name[0] != '[' {
				names = append(names, name)
			}
		}
	}
	addText := func(text string) {
		switch {
		case len(text) > longestSpelling:
		case mayBeSegment(text):
			names = append(names, text)
		case !strings.HasPrefix(text, "/") && !strings.HasPrefix(text, "^/"):
		case text[0] == '^' || strings.Contains(text, "|"):
			addPattern(text)
		default:
			paths = append(paths, text)
		}
	}
	srcfile.Walk(body, func(node any) bool {
		switch node := node.(type) {
		case *ast.StringLiteral:
			addText(node.Value.String())
		case *ast.TemplateElement:
			addText(node.Parsed.String())
		case *ast.RegExpLiteral:
			if strings.Contains(node.Pattern, "/") {
				addPattern(node.Pattern)
			}
		}
		return true
	})
	return pathprefix.NewSpellings(paths, names)
}
