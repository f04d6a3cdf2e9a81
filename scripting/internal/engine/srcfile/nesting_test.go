package srcfile

import (
	"strings"
	"testing"
)

func TestLongHandWrittenScriptsAreNotTooDeep(t *testing.T) {
	var code strings.Builder
	code.WriteString("const table = {\n")
	for range 5000 {
		code.WriteString("  '/a/b': { cluster: 'one', weight: 1 + 2 },\n")
	}
	code.WriteString("}\n")
	for range 5000 {
		code.WriteString("table['x' + 1].weight = [1, 2].map(x => x * 2)[0] // no semicolon's\n")
	}
	code.WriteString("function route(req) {\n")
	for range 3000 {
		code.WriteString("  if (req.path.startsWith('/x/') && /^[(]['\"`]\\/$/.test(req.path)) return `o${'n'}e`\n  else if (req.ip === '') return 'two'\n")
	}
	code.WriteString("}\n")
	if at, deep := findDeepNesting(code.String()); deep {
		t.Errorf("too deep at %d: %.80s", at, code.String()[at:])
	}
}
