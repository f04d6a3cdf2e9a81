package app

import (
	"errors"
	"strings"
	"testing"
)

// Without its caret, a quoted line would not be recognized, and would reach readers without the token.
func TestAJoinedRefusalKeepsEachQuotedLineWithItsCaret(t *testing.T) {
	t.Parallel()
	configuration := errors.New("outrider.yaml:1:8: unknown key\n     1 | log: { levell: info }\n       |        ^")
	script := errors.New("route.js:1:7: SyntaxError\n  const = 'secret';\n        ^")
	if got := withScriptRefusal(configuration, script).Error(); !strings.HasSuffix(got, script.Error()) {
		t.Errorf("the refusal is\n%s", got)
	}
}
