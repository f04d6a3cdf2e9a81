package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// root is the top folder of the repository.
const root = ".."

// threatModel names the tests that show what it claims.
const threatModel = "docs/reference/security.md"

func TestEveryTestThatTheThreatModelNamesExists(t *testing.T) {
	there := testsOf(t, root)
	named := regexp.MustCompile("`((?:Test|Fuzz)[A-Za-z0-9_]+)`").FindAllStringSubmatch(read(t, threatModel), -1)
	if len(named) < 100 {
		t.Errorf("%d tests are named: is this the page?", len(named))
	}
	for _, name := range named {
		if !there[name[1]] {
			t.Errorf("%s: %s no longer exists; name the test that shows the claim now, or remove the claim", threatModel, name[1])
		}
	}
}

func TestEveryClaimOfTheThreatModelNamesATest(t *testing.T) {
	shown := false // by the table that we are in
	for line := range strings.Lines(read(t, threatModel)) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		switch last := cells[len(cells)-1]; {
		case !strings.HasPrefix(line, "|"):
			shown = false
		case last == "test":
			shown = true
		case shown && !strings.HasPrefix(line, "|---") && !strings.Contains(last, "`Test") && !strings.Contains(last, "`Fuzz"):
			t.Errorf("%s: no test shows %q", threatModel, cells[0])
		}
	}
}

func TestTheThreatModelTellsWhatEachLimitProtects(t *testing.T) {
	page := read(t, threatModel)
	_, limits, _ := strings.Cut(read(t, "docs/reference/configuration.md"), "\n## limits\n")
	limits, _, _ = strings.Cut(limits, "\n## ")
	keys := regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\|").FindAllStringSubmatch(limits, -1)
	if len(keys) == 0 {
		t.Fatal("no limits are found in the reference")
	}
	for _, key := range keys {
		if !strings.Contains(page, "`limits."+key[1]+"`") {
			t.Errorf("%s does not say what limits.%s protects", threatModel, key[1])
		}
	}
}

// testsOf are the names of all tests below a folder, of whatever module.
func testsOf(t *testing.T, dir string) map[string]bool {
	t.Helper()
	found, declared := make(map[string]bool), regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, name := range declared.FindAllSubmatch(text, -1) {
			found[string(name[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// read is a file of the repository.
func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
