package program

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"outrider/integration/testkit/testcache"
)

// Main builds the program, with optional flags for go build, sets *binary to its path, runs
// the tests and returns their exit code. go test does not cache their result.
func Main(m *testing.M, binary *string, flags ...string) int {
	testcache.Disable()
	return withProgram(binary, func(folder string) (string, error) { return Build(folder, flags...) }, m.Run)
}

// Cached is the program for tests of make test, whose result go test may cache.
type Cached struct {
	binary  string
	sources string // the directory of the main package
}

// Main builds the program as go run does, runs the tests and returns their exit code. run has to be cli.Run. It
// puts the program's code into the test binary, so that the cache notices each change of that code.
func (c *Cached) Main(m *testing.M, run func(arguments []string) int) int {
	runtime.KeepAlive(run)
	if os.Getenv(prebuiltVariable) != "" {
		return Main(m, &c.binary)
	}
	return withProgram(&c.binary, func(folder string) (_ string, err error) {
		if c.sources, err = mainPackage(); err != nil {
			return "", err
		}
		return compile(folder, nil)
	}, m.Run)
}

// Path returns the path of the program. It declares the inputs that the test binary lacks, because no
// package can import a main package.
func (c *Cached) Path(t testing.TB) string {
	t.Helper()
	testcache.DependOnVariables(prebuiltVariable)
	if c.sources != "" {
		testcache.DependOn(t, filepath.Join(c.sources, "main.go"))
		_, _ = os.Stat(c.sources) // which changes with a new file
	}
	return c.binary
}

// isolatedVariable names the built program inside the namespace of MainWithoutNetwork.
const isolatedVariable = "TEST_PROGRAM_IN_NAMESPACE"

// MainWithoutNetwork is Main for tests that run in a network namespace of their own, which has only
// loopback. It needs root, unshare and ip.
func MainWithoutNetwork(m *testing.M, binary *string) int {
	testcache.Disable()
	if *binary = os.Getenv(isolatedVariable); *binary != "" {
		return m.Run()
	}
	return withProgram(binary, func(folder string) (string, error) { return Build(folder) }, func() int {
		tests := exec.Command("unshare", append([]string{"--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)...)
		tests.Env = append(os.Environ(), isolatedVariable+"="+*binary)
		tests.Stdout, tests.Stderr = os.Stdout, os.Stderr
		if err := tests.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "run the tests in a network namespace:", err)
			return 1
		}
		return 0
	})
}

// withProgram builds the program in a temporary folder, sets *binary to its path, and returns the result of run.
func withProgram(binary *string, build func(folder string) (string, error), run func() int) int {
	folder, err := os.MkdirTemp("", "outrider")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(folder)
	if *binary, err = build(folder); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return run()
}
