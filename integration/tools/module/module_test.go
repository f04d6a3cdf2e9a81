//go:build linux && integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// shell runs a command and returns its output.
func shell(t *testing.T, folder string, env []string, name string, arguments ...string) string {
	t.Helper()
	command := exec.Command(name, arguments...)
	command.Dir = folder
	command.Env = append(os.Environ(), env...)
	text, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(arguments, " "), err, text)
	}
	return strings.TrimSpace(string(text))
}

// copyOfSources returns a folder with all files of this checkout that git would commit.
func copyOfSources(t *testing.T) string {
	t.Helper()
	top, folder := filepath.Join("..", "..", ".."), t.TempDir()
	for name := range strings.SplitSeq(shell(t, top, nil, "git", "ls-files", "--cached", "--others", "--exclude-standard"), "\n") {
		text, err := os.ReadFile(filepath.Join(top, name))
		if os.IsNotExist(err) {
			continue // deleted, and not committed yet
		}
		if err != nil {
			t.Fatal(err)
		}
		to := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, text, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func TestAPublishedCopyCanBeInstalledFromItsRepository(t *testing.T) {
	const path = "github.com/example/outrider" // which Go looks up without HTTPS
	source := copyOfSources(t)
	shell(t, source, nil, "go", "mod", "download") // also the modules of tests, because later steps have no network
	shell(t, source, nil, "make", "module", "MODULE="+path, "SECURITY_CONTACT=security@example.org")
	for file, want := range map[string]string{"SECURITY.md": "<security@example.org>", "docs/install.md": "go install " + path + "/sidecar/outrider@latest"} {
		if !strings.Contains(shell(t, source, nil, "cat", file), want) {
			t.Errorf("%s lacks %s", file, want)
		}
	}

	git := []string{"GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.org", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.org"}
	published := filepath.Join(t.TempDir(), "outrider.git")
	shell(t, source, git, "git", "init", "--quiet")
	shell(t, source, git, "git", "add", "--all")
	shell(t, source, git, "git", "commit", "--quiet", "--message", "publish")
	shell(t, source, git, "git", "clone", "--quiet", "--bare", ".", published)
	commit := shell(t, source, git, "git", "rev-parse", "--short=7", "HEAD")

	// The dependencies come from this machine's module cache, and all else from the repository:
	// the network namespace has nothing but an unused loopback interface.
	programs, modules := t.TempDir(), t.TempDir()
	install := exec.Command("go", "install", path+"/sidecar/outrider@latest")
	install.Dir = programs
	install.Env = append(os.Environ(), "GOBIN="+programs, "GOMODCACHE="+modules, "CGO_ENABLED=0",
		"GOFLAGS=-trimpath -modcacherw '-gcflags=all=-dwarf=false -l' -gcflags=std=-dwarf=false", "GOGC=400", // shares compiled libraries with make test
		"GOPROXY=file://"+shell(t, "", nil, "go", "env", "GOMODCACHE")+"/cache/download,direct", "GOSUMDB=off",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url."+published+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+path)
	install.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if os.Geteuid() != 0 {
		install.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		install.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
	}
	if text, err := install.CombinedOutput(); err != nil {
		t.Fatalf("go install: %v\n%s", err, text)
	}
	number := shell(t, source, nil, "cat", "sidecar/cli/version.txt")
	if version := shell(t, programs, nil, "./outrider", "version"); !strings.HasPrefix(version, "outrider "+number+" ") || !strings.HasSuffix(version, " commit "+commit) {
		t.Errorf("the installed program says %q, want %s and commit %s", version, number, commit)
	}

	// No package is lost, nor its tests.
	if broken := shell(t, source, []string{"GOFLAGS=-mod=mod", "GOPROXY=off"}, "go", "list", "-e", "-test", "-f", "{{range .DepsErrors}}{{.}}\n{{end}}", "./..."); broken != "" {
		t.Errorf("packages cannot be loaded:\n%s", broken)
	}
	// Publishing it elsewhere works, too.
	shell(t, source, nil, "make", "module", "MODULE=example.org/outrider/v2/outrider")
	if text := shell(t, source, nil, "sh", "-c", "git grep --name-only "+path+"/sidecar || test $? = 1"); text != "" {
		t.Errorf("the old path is left in %s", text)
	}
}
