// Package generated keeps the lists in the manual equal to their source in the code.
package generated

import (
	"os"
	"strings"
	"testing"

	"outrider/integration/testkit/control"
)

// Block checks that want stands between the lines "<!-- generated: NAME -->" and "<!-- end -->" of a page. With update,
// which is the flag -update of the calling test, it first writes want there. want ends with a line break.
func Block(t testing.TB, page, name, want string, update bool) {
	t.Helper()
	content, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	text, begin, end := string(content), "<!-- generated: "+name+" -->\n", "<!-- end -->"
	head, rest, _ := strings.Cut(text, begin)
	_, tail, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s has no part between %q and %q", page, begin, end)
	}
	if update {
		text = head + begin + want + end + tail
		if err := os.WriteFile(page, []byte(text), 0o644); err != nil { //nolint:gosec // a file of the repository
			t.Fatal(err)
		}
	}
	control.Run(t, func(t testing.TB) {
		if !strings.Contains(control.Input(t, page, text), begin+want+end) {
			t.Errorf("the list %q in %s is out of date; run go test -run %s -update in this package", name, page, t.Name())
		}
	}, control.Fault{In: page, Old: begin, New: begin + "planted\n", Report: "out of date"})
}
