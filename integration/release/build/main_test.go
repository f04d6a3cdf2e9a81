//go:build integration

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheCommitIsReadWithoutGit(t *testing.T) {
	folder := t.TempDir()
	git := func(arguments ...string) string {
		t.Helper()
		command := exec.Command("git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.org"}, arguments...)...)
		command.Dir = folder
		text, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("git %s: %v\n%s", strings.Join(arguments, " "), err, text)
		}
		return strings.TrimSpace(string(text))
	}
	check := func(when, want string) {
		t.Helper()
		if got := head(filepath.Join(folder, ".git")); got != want {
			t.Errorf("%s: commit %q, want %q", when, got, want)
		}
	}
	check("without a repository", "")
	git("init", "--quiet", "--initial-branch=team/main")
	check("before the first commit", "")
	git("commit", "--quiet", "--allow-empty", "--message=one")
	one := git("rev-parse", "HEAD")
	check("on a branch", one)
	git("pack-refs", "--all")
	check("on a packed branch", one)
	git("commit", "--quiet", "--allow-empty", "--message=two")
	check("on a branch that moved since", git("rev-parse", "HEAD"))
	git("checkout", "--quiet", "--detach", one)
	check("on a commit", one)
}
