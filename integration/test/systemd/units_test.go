//go:build linux && integration

package systemd_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// systemd-analyze checks the units. It requires that the program
// exists, so the path is replaced by that of the program under test.
func TestTheUnitsAreWellFormed(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"outrider.service", "outrider.socket"} {
		text, err := os.ReadFile(filepath.Join("..", "..", "deploy", "systemd", name))
		if err != nil {
			t.Fatal(err)
		}
		text = bytes.ReplaceAll(text, []byte("/usr/local/bin/outrider"), []byte(outrider.Path(t)))
		if err := os.WriteFile(filepath.Join(folder, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	command := exec.Command("systemd-analyze", "verify", "--man=no", filepath.Join(folder, "outrider.service"), filepath.Join(folder, "outrider.socket"))
	if text, err := command.CombinedOutput(); err != nil || bytes.Contains(text, []byte(folder)) {
		t.Errorf("%v\n%s", err, text)
	}
}

// make host shows the effects of these settings.
func TestTheUnitsHaveWhatARealHostNeeds(t *testing.T) {
	for setting, unit := range map[string]string{"KillMode=mixed": "service", "PrivateTmp=yes": "service", "FreeBind=yes": "socket"} {
		if text, err := os.ReadFile("../../deploy/systemd/outrider." + unit); !bytes.Contains(text, []byte("\n"+setting+"\n")) {
			t.Errorf("outrider.%s lacks %s (%v)", unit, setting, err)
		}
	}
}
