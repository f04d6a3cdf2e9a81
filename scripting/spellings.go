package scripting

import (
	"regexp"
	"slices"
	"strings"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/call/pathprefix"
	"outrider/scripting/internal/engine/srcfile"
)

var (
	// pathText matches a string that may be a path, or a pattern for one.
	pathText = regexp.MustCompile(`^\^?/\S{0,200}$`)
	// nameText matches a string that may be compared with one segment. With capitals it is more likely a method or a header.
	nameText = regexp.MustCompile(`^[a-z][a-z\d_.-]{1,40}$`)
	// nameInPattern matches an escape, a class or a word of a regular expression.
	nameInPattern = regexp.MustCompile(`\\.|\[[^]]*\]|[A-Za-z][\w-]+`)
)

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
		case nameText.MatchString(text):
			names = append(names, text)
		case !pathText.MatchString(text):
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
