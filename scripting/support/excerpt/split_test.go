package excerpt_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/support/excerpt"
)

func TestSplitKeepsEachExcerptWithItsMessage(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		var errs []string
		for i := range rapid.IntRange(1, 4).Draw(t, "errors") {
			line := rapid.StringMatching(`[ \t|^]{0,3}[a-z"\\^ ]{0,200}x`).Draw(t, "line")
			column := rapid.IntRange(1, len(line)).Draw(t, "column")
			quoted, caret := excerpt.At(line, column)
			head, added := fmt.Sprintf("a.js:%d:%d: wrong", i+1, column), rapid.SampledFrom([]string{"", "; try again"}).Draw(t, "added")
			errs = append(errs, added+rapid.SampledFrom([]string{
				head,
				(&scripting.LoadError{File: "a.js", Line: i + 1, Column: column, Message: "wrong", Text: line}).Error(),
				cases.TableError{At: cases.Position{File: "a.js", Line: i + 1, Column: column}, Message: "wrong", Text: line}.Error(),
				head + "\n     1 | " + quoted + "\n       | " + caret,
			}).Draw(t, "error")+added)
		}
		text := strings.Join(errs, "\n")
		if got := excerpt.Split(text); fmt.Sprintf("%q", got) != fmt.Sprintf("%q", errs) {
			t.Fatalf("%q is split into %q", errs, got)
		}
	})
}

func FuzzSplitLosesNothing(f *testing.F) {
	for _, seed := range []string{"", "^", "a\n^", "a\nb\n ^\n^\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if joined := strings.Join(excerpt.Split(text), "\n"); joined != text {
			t.Errorf("%q is split into %q", text, excerpt.Split(text))
		}
	})
}
