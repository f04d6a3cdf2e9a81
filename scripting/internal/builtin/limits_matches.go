package builtin

import (
	"regexp"
	"strings"

	"github.com/dop251/goja"
	"github.com/dop251/goja/parser"
)

// maxMatches limits a search for all matches. The engine collects them before it uses the first, which takes
// about 200 bytes for each.
const maxMatches = 1 << 19

// checkMatches throws a RangeError if a string or a regular expression has too many matches in text.
func (r *Realm) checkMatches(pattern, text goja.Value) {
	if textLength(text) <= maxMatches {
		return
	}
	r.host.Long()
	r.checkSize(float64(countMatches(pattern, text.String())), maxMatches, "the list of matches")
	r.host.Poll()
}

// countMatches returns the number of matches, or some number above maxMatches. It assumes the worst of a pattern
// that needs backtracking.
func countMatches(pattern goja.Value, text string) int {
	object, ok := pattern.(*goja.Object)
	if !ok {
		return strings.Count(text, pattern.String())
	}
	linear, err := compileLinear(object)
	if err != nil {
		return len(text)
	}
	return len(linear.FindAllStringIndex(text, maxMatches+1))
}

// compileLinear translates a regular expression for Go's matcher, as the engine does.
func compileLinear(pattern *goja.Object) (*regexp.Regexp, error) {
	source := pattern.Get("source")
	if source == nil {
		source = pattern
	}
	translated, err := parser.TransformRegExp(source.String(), hasFlag(pattern, "dotAll"), hasFlag(pattern, "unicode"))
	if err != nil {
		return nil, err
	}
	for name, flag := range map[string]string{"ignoreCase": "(?i)", "multiline": "(?m)", "dotAll": "(?s)"} {
		if hasFlag(pattern, name) {
			translated = flag + translated
		}
	}
	return regexp.Compile(translated)
}

// hasFlag reports whether pattern is an object with a flag such as "global".
func hasFlag(pattern goja.Value, name string) bool {
	object, ok := pattern.(*goja.Object)
	if !ok {
		return false
	}
	flag := object.Get(name)
	return flag != nil && flag.ToBoolean()
}
