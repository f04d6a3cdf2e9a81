//go:build integration

package prometheus_test

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"outrider/integration/tools/program"
)

// programVariable names the built program. It is set inside the namespace.
const programVariable = "PROMETHEUS_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(programVariable) != "" {
		os.Exit(m.Run())
	}
	if err := runInNamespace(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runInNamespace builds the program, and starts the tests again without a network.
func runInNamespace() error {
	folder, err := os.MkdirTemp("", "prometheus")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	binary, err := program.Build(folder)
	if err != nil {
		return err
	}
	tests := exec.Command("unshare", append([]string{"--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)...)
	tests.Env = append(os.Environ(), programVariable+"="+binary)
	tests.Stdout, tests.Stderr = os.Stdout, os.Stderr
	return tests.Run()
}

// outrider returns a command of the built program that runs in a folder.
func outrider(folder string, args ...string) *exec.Cmd {
	command := exec.Command(os.Getenv(programVariable), args...)
	command.Dir, command.Env = folder, []string{"XDG_RUNTIME_DIR=" + folder}
	return command
}
