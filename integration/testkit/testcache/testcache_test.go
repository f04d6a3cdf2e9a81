package testcache

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

//go:embed testcache.go
var source []byte

// childReads is a test whose child process fails if a file in data, or the variable WORD, contains "fault".
const childReads = `package testcache

import ("os"; "os/exec"; "testing")

var word, disabled = os.Getenv("WORD"), os.Getenv("DISABLE") != ""

func TestMain(m *testing.M) {
	if disabled { Disable() }
	m.Run()
}

func TestChild(t *testing.T) {
	DependOn(t, "data")
	DependOnVariables("WORD")
	Files(t, "listed")
	if word == "fault" || exec.Command("grep", "-rq", "fault", "data").Run() == nil { t.Fail() }
}
`

// project is a module with that test.
type project struct {
	t         *testing.T
	directory string
}

func newProject(t *testing.T) project {
	p := project{t, t.TempDir()}
	if err := os.CopyFS(p.directory, fstest.MapFS{
		"go.mod": {Data: []byte("module project\ngo 1.27\n")}, "testcache.go": {Data: source}, "child_test.go": {Data: []byte(childReads)},
		"data/deep/file": {}, "listed/file": {}, "listed/.git/index": {},
	}); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p project) write(name, text string) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.directory, name), []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// expect runs go test, whose result has to be "cached", "run" or "failed".
func (p project) expect(want, after string, variables ...string) {
	p.t.Helper()
	test := exec.Command("go", "test", "-vet=off", ".")
	test.Dir, test.Env = p.directory, append(append(os.Environ(), "GOFLAGS=-buildvcs=false"), variables...)
	out, err := test.CombinedOutput()
	got := "run"
	switch {
	case err != nil && strings.Contains(string(out), "--- FAIL: TestChild"):
		got = "failed"
	case err != nil:
		p.t.Fatalf("go test: %v\n%s", err, out)
	case strings.Contains(string(out), "(cached)"):
		got = "cached"
	}
	if got != want {
		p.t.Fatalf("after %s the test is %s, want %s", after, got, want)
	}
}

func TestResultIsCachedUntilADeclaredInputChanges(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.expect("run", "nothing")
	p.write("listed/file", "edited")
	p.write("listed/.git/lock", "")
	p.expect("cached", "edits of files that it only lists or skips")
	p.expect("failed", "a change of the variable", "WORD=fault")
	p.write("data/deep/new", "fault")
	p.expect("failed", "a new file")
	p.write("data/deep/new", "")
	p.expect("run", "its repair")
	p.write("data/deep/file", "fault")
	p.expect("failed", "an edit")
}

func TestDisabledCacheKeepsNoResult(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.expect("run", "nothing", "DISABLE=1")
	p.expect("run", "a first run", "DISABLE=1")
}
