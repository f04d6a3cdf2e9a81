//go:build linux && integration

package release_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheGoAPIGrowsOnlyByListedNames(t *testing.T) {
	script, err := filepath.Abs("apidiff.sh")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", "/dev/null")
	const released = "type Config struct{ Old int }\nfunc Gone() {}\n"
	for _, folder := range []string{"gossip", "scripting", "scripts", "sidecar"} {
		writePackage(t, folder, released)
	}
	writePackage(t, "sidecar/app", "import \"example.org/outrider/gossip\"\nfunc Run(gossip.Config) {}\n")
	run(t, "sh", "-ec", `printf 'module example.org/outrider\ngo 1.26\n' >go.mod; touch go.sum
		mkdir -p integration/release; cp "$0" integration/release
		git init --quiet --initial-branch=main; git add .
		git -c user.name=test -c user.email=test@example.org commit --quiet --message=release`, script)
	check := func(list string) (string, error) {
		if err := os.WriteFile("integration/release/api_additions.txt", []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
		text, err := exec.Command("integration/release/apidiff.sh", "HEAD").CombinedOutput()
		return string(text), err
	}

	writePackage(t, "sidecar", "type Config struct{ Old, New int }\nfunc Gone() {}\nfunc (*Config) Check() {}\nfunc hidden() {}\n")
	for _, folder := range []string{"sidecar/extra", "sidecar/internal/extra", "integration/extra"} {
		writePackage(t, folder, released)
	}
	const complete = "# a comment\n\nsidecar.Config.New: a key\nsidecar.(*Config).Check: needed\npackage sidecar/extra: needed: by app\n"
	if text, err := check(complete); err != nil {
		t.Fatalf("a complete list is refused: %v\n%s", err, text)
	}
	run(t, "sed", "-i", "s,example.org/outrider,example.org/team/proxy,", "go.mod", "sidecar/app/code.go")
	if text, err := check(complete); err != nil {
		t.Fatalf("a new module path is refused: %v\n%s", err, text)
	}
	expectRefusal := func(list, want string) {
		t.Helper()
		if text, err := check(list); err == nil || !strings.HasSuffix(text, want) {
			t.Errorf("got %v and:\n%s\nwant a failure that ends in:\n%s", err, text, want)
		}
	}
	expectRefusal("", "a reason to integration/release/api_additions.txt:\npackage sidecar/extra\nsidecar.(*Config).Check\nsidecar.Config.New\n")
	expectRefusal(complete+"sidecar.Config.Old: released\n", "Remove them from integration/release/api_additions.txt:\nsidecar.Config.Old\n")
	expectRefusal(strings.Replace(complete, "a key", "", 1), "NAME: REASON:\nsidecar.Config.New: \n")
	writePackage(t, "gossip", "type Config struct{ Old int }\n")
	expectRefusal(complete, "mark them as deprecated:\n- ./gossip.Gone: removed\n")
}

func writePackage(t *testing.T, folder, code string) {
	t.Helper()
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "code.go"), []byte("package "+filepath.Base(folder)+"\n"+code), 0o600); err != nil {
		t.Fatal(err)
	}
}
