//go:build integration && linux

package host

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"outrider/integration/testkit/testcache"
)

// roleVariable says what this binary is inside the machine: "tests" or "app". It is unset outside.
const roleVariable = "HOST_TEST_ROLE"

func TestMain(m *testing.M) {
	testcache.Disable()
	flag.Parse()
	var err error
	switch os.Getenv(roleVariable) {
	case "tests":
		_ = exec.Command("systemctl", "is-system-running", "--wait").Run() // a unit that has failed may not matter
		if m.Run() == 0 {
			err = os.WriteFile(share+passedFile, nil, 0o644)
		}
	case "app":
		err = runApp()
	default:
		err = runMachine()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
