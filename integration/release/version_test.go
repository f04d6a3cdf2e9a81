//go:build linux && integration

package release_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestPackagesGetTheVersionOfTheSource(t *testing.T) {
	script, err := filepath.Abs("version.sh")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", "/dev/null")
	t.Setenv("GIT_COMMITTER_DATE", "2030-01-02T04:04:05+01:00")
	commit := run(t, "sh", "-ec", `mkdir -p sidecar/cli; echo 1.2.3 >sidecar/cli/version.txt; echo module example.org/a >go.mod
		git init --quiet --initial-branch=main
		git -c user.name=test -c user.email=test@example.org commit --quiet --allow-empty --message=one
		git rev-parse --short=7 HEAD`)

	if got, want := run(t, script), "1.2.3+20300102030405."+commit; got != want {
		t.Errorf("without a tag the version is %q, want %q", got, want)
	}
	for tag, want := range map[string]string{"v1.2.3": "1.2.3\n", "v1.2.3-rc.1": "1.2.3-rc.1\n"} {
		if got := run(t, script, tag); got != want {
			t.Errorf("the version of %s is %q", tag, got)
		}
	}
	for _, tag := range []string{"v1.2.4", "v1.2.30", "v1.2", "1.2.3", ""} {
		if text, err := exec.Command(script, tag).CombinedOutput(); err == nil || !strings.Contains(string(text), "version.txt says 1.2.3") {
			t.Errorf("the tag %q is not refused: %v, %s", tag, err, text)
		}
	}
}

func TestATagThatGoWouldRejectIsRefused(t *testing.T) {
	script, err := filepath.Abs("version.sh")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", "/dev/null")
	run(t, "sh", "-ec", `mkdir -p sidecar/cli; echo 3.0.0 >sidecar/cli/version.txt
		git init --quiet --initial-branch=main
		git -c user.name=test -c user.email=test@example.org commit --quiet --allow-empty --message=one
		git tag v3.0.0`)
	for path, refused := range map[string]bool{"outrider": false, "example.org/a/v3": false, "example.org/a/v2": true, "example.org/a": true} {
		run(t, "sh", "-ec", `echo module "$0" >go.mod`, path)
		for _, arguments := range [][]string{{"v3.0.0"}, nil} { // as the release workflow calls it, and as make dist does
			text, err := exec.Command(script, arguments...).CombinedOutput()
			if (err != nil) != refused || strings.Contains(string(text), "run make module again") != refused {
				t.Errorf("%s %v: %v, %s", path, arguments, err, text)
			}
		}
	}
}
