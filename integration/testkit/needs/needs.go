// Package needs checks for a tool that only a few tests of a suite use, so that the others can run without it.
package needs

import (
	"bytes"
	"fmt"
	"os/exec"
)

// Check returns an error that names the Debian package of a tool of tools.sh, unless the tool is installed.
// The working directory has to be that of a suite in integration/test.
func Check(tool string) error {
	if text, err := exec.Command("../../needs.sh", tool).CombinedOutput(); err != nil {
		reason, _, _ := bytes.Cut(text, []byte("\n"))
		return fmt.Errorf("%s (%w)", reason, err)
	}
	return nil
}
