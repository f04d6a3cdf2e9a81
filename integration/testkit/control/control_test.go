package control

import (
	"fmt"
	"strings"
	"testing"
)

// recorder keeps the errors of a test.
type recorder struct {
	testing.TB

	errors string
}

func (r *recorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format, args...) }
func (r *recorder) Failed() bool                      { return r.errors != "" }

func TestRunPassesOnlyIfTheCheckReportsJustThePlantedFault(t *testing.T) {
	for _, c := range []struct {
		page  string
		fault Fault
		want  string
	}{
		{"good", Fault{In: "page.md", New: "bad", Report: "is bad"}, ""},
		{"good", Fault{In: "page.md", Old: "good", New: "bad", Report: "is bad"}, ""},
		{"bad", Fault{In: "page.md", New: "bad", Report: "is bad"}, "the page is bad"},
		{"good", Fault{In: "page.md", New: "wrong", Report: "is bad"}, "misses"},
		{"good", Fault{In: "page.md", New: "bad", Report: "is long"}, "misses"},
		{"good", Fault{In: "other.md", New: "bad", Report: "is bad"}, "cannot plant"},
		{"good", Fault{In: "page.md", Old: "fine", New: "bad", Report: "is bad"}, "cannot plant"},
	} {
		r := &recorder{TB: t}
		Run(r, func(t testing.TB) {
			if page := Input(t, "docs/page.md", c.page); strings.Contains(page, "bad") {
				t.Errorf("the page is %s", page)
			}
		}, c.fault)
		if r.Failed() != (c.want != "") || !strings.Contains(r.errors, c.want) {
			t.Errorf("%+v in a %s page: got %q, want %q", c.fault, c.page, r.errors, c.want)
		}
	}
}
