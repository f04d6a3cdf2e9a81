package figures

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyTheNamedPartIsReplacedAndGetsTheVersion(t *testing.T) {
	version, err := os.ReadFile("../../../sidecar/cli/version.txt")
	if err != nil {
		t.Fatal(err)
	}
	caption := "*Measured with Outrider " + strings.TrimSpace(string(version)) + ".*\n"
	const other, begin = "<!-- measured: other -->\nkept\n<!-- end -->\n", "<!-- measured: cpu -->\n"
	for before, want := range map[string]string{
		other + begin + "old\n<!-- end -->\n" + other: other + begin + "new\n\n" + caption + "<!-- end -->\n" + other,

		other:         other,
		other + begin: other + begin,
	} {
		page := filepath.Join(t.TempDir(), "page.md")
		if err := os.WriteFile(page, []byte(before), 0o600); err != nil {
			t.Fatal(err)
		}
		err := Write(page, "cpu", "new\n")
		if got, _ := os.ReadFile(page); string(got) != want || (err != nil) != (before == want) {
			t.Errorf("%q became %q, with the error %v", before, got, err)
		}
	}
}
