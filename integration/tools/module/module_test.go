//go:build linux && integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"outrider/integration/testkit/testcache"
)

func TestMain(m *testing.M) {
	testcache.Disable()
	m.Run()
}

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

// offline runs the go command in a network namespace that has nothing but an unused loopback interface.
func offline(t *testing.T, env []string, arguments ...string) {
	t.Helper()
	command := exec.Command("go", arguments...)
	command.Dir = t.TempDir()
	command.Env = slices.Concat(os.Environ(), []string{"GOFLAGS=-trimpath -modcacherw", "CGO_ENABLED=0", "GOSUMDB=off"}, env)
	command.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if os.Geteuid() != 0 {
		command.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		command.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
	}
	if text, err := command.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(arguments, " "), err, text)
	}
}

// proxyOf returns the URL under which a module cache serves as a module proxy.
func proxyOf(moduleCache string) string { return "file://" + moduleCache + "/cache/download" }

func TestAPublishedCopyCanBeInstalledFromItsRepository(t *testing.T) {
	const repository = "github.com/example/outrider" // which Go looks up without HTTPS
	source := copyOfSources(t)
	version := shell(t, source, nil, "cat", versionFile)
	major, _, _ := strings.Cut(version, ".")
	path, tag := repository+"/v"+major, "v"+version
	shell(t, source, nil, "go", "mod", "download") // also the modules of tests, because later steps have no network
	shell(t, source, nil, "make", "module", "MODULE="+repository, "SECURITY_CONTACT=security@example.org")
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
	shell(t, source, git, "git", "tag", "--annotate", "--message", "Outrider "+version, tag)
	shell(t, source, git, "integration/release/version.sh", tag)
	shell(t, source, git, "git", "clone", "--quiet", "--bare", ".", published)

	// The proxy gets the tag from the repository, as a public one does. The dependencies come from this machine.
	proxy, programs := t.TempDir(), t.TempDir()
	offline(t, []string{
		"GOMODCACHE=" + proxy, "GOPROXY=direct",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url." + published + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + repository,
	}, "mod", "download", path+"@"+tag)
	offline(t, []string{
		"GOBIN=" + programs, "GOMODCACHE=" + t.TempDir(), "GOPROXY=" + proxyOf(proxy) + "," + proxyOf(shell(t, "", nil, "go", "env", "GOMODCACHE")),
	}, "install", path+"/sidecar/outrider@latest")
	if got := shell(t, programs, nil, "go", "version", "-m", "outrider"); !strings.Contains(got, "\tmod\t"+path+"\t"+tag+"\t") {
		t.Errorf("the installed program is not %s of %s:\n%s", tag, path, got)
	}
	if got := shell(t, programs, nil, "./outrider", "version"); !strings.HasPrefix(got, "outrider "+version+" ") {
		t.Errorf("the installed program says %q, want %s", got, version)
	}

	// The nested modules still find this one.
	shell(t, filepath.Join(source, "integration/test/examples"), nil, "go", "list", path+"/sidecar")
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
