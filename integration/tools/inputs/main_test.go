//go:build linux && integration

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"outrider/integration/testkit/testcache"
)

func TestMain(m *testing.M) {
	testcache.Disable()
	m.Run()
}

// goCommandIn runs the go command, and returns its output and whether it has succeeded.
func goCommandIn(directory string, variables []string, arguments ...string) (output string, ok bool) {
	command := exec.Command("go", arguments...)
	command.Dir, command.Env = directory, append(os.Environ(), variables...)
	out, err := command.CombinedOutput()
	return string(out), err == nil
}

func TestFilesThatTheCacheMissesAreNamed(t *testing.T) {
	project, tool := t.TempDir(), filepath.Join(t.TempDir(), "inputs")
	if err := os.CopyFS(project, fstest.MapFS{
		"go.mod": {Data: []byte("module project\n")}, "early.txt": {}, "child.txt": {}, "declared.txt": {},
		"a_test.go": {Data: []byte(`package project
			import ("os"; "os/exec"; "testing")
			var early, _ = os.ReadFile("early.txt")
			func TestA(t *testing.T) { os.Stat("declared.txt"); exec.Command("cat", "declared.txt", "child.txt").Run() }`)},
	}); err != nil {
		t.Fatal(err)
	}
	if out, ok := goCommandIn(".", nil, "build", "-o", tool); !ok {
		t.Fatal(out)
	}
	out, ok := goCommandIn(project, nil, "test", "-exec", tool, ".")
	if ok || !strings.Contains(out, "/early.txt\n") || !strings.Contains(out, "/child.txt\n") || strings.Contains(out, "declared.txt") {
		t.Errorf("want a failure that names early.txt and child.txt, got:\n%s", out)
	}
}

// The tool leaves the program's own code out, so this test plants a fault there.
func TestBrokenProgramFailsATestWhoseResultWasCached(t *testing.T) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	test := []string{"test", "-run", "TestAStartCollectsNoGarbage", "./integration/test/e2e"}
	variables := []string{"TEST_PROGRAM="}
	goCommandIn(root, variables, test...)
	if out, _ := goCommandIn(root, variables, test...); !strings.Contains(out, "(cached)") {
		t.Fatalf("the second run is not cached:\n%s", out)
	}

	const start = "func Run(args []string) int {"
	file, directory := filepath.Join(root, "sidecar/cli/cli.go"), t.TempDir()
	source, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(source), start) {
		t.Fatalf("%s lacks %q: %v", file, start, err)
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{file: filepath.Join(directory, "broken.go")}})
	if err := os.CopyFS(directory, fstest.MapFS{
		"overlay.json": {Data: overlay},
		"broken.go":    {Data: []byte(strings.Replace(string(source), start, start+"if args != nil { return 3 }", 1))},
	}); err != nil {
		t.Fatal(err)
	}
	variables = append(variables, "GOFLAGS=-overlay="+filepath.Join(directory, "overlay.json"))
	if out, ok := goCommandIn(root, variables, test...); ok || !strings.Contains(out, "exit status 3") {
		t.Errorf("want a failure by exit status 3, got:\n%s", out)
	}
}
