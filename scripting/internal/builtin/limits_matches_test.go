package builtin

import (
	"strings"
	"testing"
)

// The realm has no deadline, which the counting could exceed on a busy machine.
func TestSearchWithTooManyMatchesIsRefused(t *testing.T) {
	t.Parallel()
	ignore := func() {}
	var r Realm
	r.Init(Host{Cache: NewCache(), Check: ignore, Poll: ignore, Long: ignore, Backtrack: ignore})
	for _, search := range []string{"replaceAll('x', '')", "replace(/X/gi, '')", "split(/(?:)/)", "match(/(?=x)/g)"} {
		_, err := r.JS.RunString("'x'.repeat(6e5)." + search)
		if err == nil || !strings.Contains(err.Error(), "the list of matches would be too large") {
			t.Errorf("%s: %v", search, err)
		}
	}
}
