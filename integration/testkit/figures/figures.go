// Package figures writes the results of measurements into the manual.
package figures

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Write replaces the text between the lines "<!-- measured: NAME -->" and "<!-- end -->" of a page, and adds the
// version that was measured.
func Write(page, name, text string) error {
	begin, end := "<!-- measured: "+name+" -->", "<!-- end -->"
	old, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	head, rest, _ := strings.Cut(string(old), begin)
	_, tail, found := strings.Cut(rest, end)
	if !found {
		return fmt.Errorf("%s has no part between %q and %q", page, begin, end)
	}
	version, err := sourceVersion()
	if err != nil {
		return fmt.Errorf("find the version that was measured: %w", err)
	}
	text += "\n*Measured with Outrider " + version + ".*\n"
	return os.WriteFile(page, []byte(head+begin+"\n"+text+end+tail), 0o644) //nolint:gosec // a file of the repository
}

func sourceVersion() (string, error) {
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", err
	}
	version, err := os.ReadFile(filepath.Join(filepath.Dir(string(module)), "sidecar", "cli", "version.txt"))
	return strings.TrimSpace(string(version)), err
}
