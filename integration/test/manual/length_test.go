package manual_test

import (
	"strings"
	"testing"

	"outrider/integration/testkit/control"
)

// New text has to displace old text. Words count as in wc -w, with code and the bars of tables.
func TestTheManualStaysShort(t *testing.T) {
	inDocs := func(path string) bool { return strings.HasPrefix(path, "docs/") }
	for _, part := range []struct {
		name, example string
		limit         int
		has           func(path string) bool
	}{
		{"docs", "docs/README.md", 58_000, inDocs},
		{"the READMEs in code folders", "sidecar/README.md", 5_000, func(path string) bool { return !inDocs(path) && strings.HasSuffix(path, "/README.md") }},
		{"the front page", "README.md", 900, func(path string) bool { return path == "README.md" }},
	} {
		paths := files(t, func(path string) bool { return isMarkdown(path) && part.has(path) })
		t.Run(part.name, func(t *testing.T) {
			control.Run(t, func(t testing.TB) {
				words := 0
				for _, path := range paths {
					words += len(strings.Fields(read(t, path)))
				}
				if words > part.limit {
					t.Errorf("%d words are above the limit of %d: move a rare case to a message, a comment or a test", words, part.limit)
				}
			}, control.Fault{In: part.example, New: strings.Repeat("planted ", part.limit), Report: "above the limit"})
		})
	}
}
