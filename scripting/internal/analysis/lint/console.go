package lint

import (
	"regexp"
	"strings"

	"github.com/dop251/goja/ast"
)

// placeholder matches what the console of Node replaces by a further argument.
var placeholder = regexp.MustCompile(`%[sdifjoO]\b`)

// checkPlaceholders warns of a call of the console that expects its first argument to be a format.
func (f *openCheckFinder) checkPlaceholders(call *ast.CallExpression) {
	if len(call.ArgumentList) < 2 || !strings.HasPrefix(f.flow.Global(call.Callee), "console.") {
		return
	}
	if format := f.textOf(call.ArgumentList[0]); format != nil {
		if found := placeholder.FindString(format.Value.String()); found != "" {
			f.warn(format, "the console does not replace %s: write a template literal", found)
		}
	}
}
