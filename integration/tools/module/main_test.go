package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyTheModulePathIsReplaced(t *testing.T) {
	folder := t.TempDir()
	file := filepath.Join(folder, "file")
	before := "import \"old/sidecar/app\"\n-X old/sidecar/cli.release= /etc/old/scripts example.org/old/sidecar old/scriptsx\nmodule old/integration/x\nrequire old v0.0.0\nreplace old => ../..\n"
	after := "import \"example.org/a/v2/sidecar/app\"\n-X example.org/a/v2/sidecar/cli.release= /etc/old/scripts example.org/old/sidecar old/scriptsx\nmodule example.org/a/v2/integration/x\nrequire example.org/a/v2 v2.0.0\nreplace example.org/a/v2 => ../..\n"
	if err := os.WriteFile(file, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	changed, err := rename(folder, "old", "example.org/a/v2")
	if got, _ := os.ReadFile(file); err != nil || changed != 1 || string(got) != after {
		t.Errorf("%d files, %v:\n%s", changed, err, got)
	}
}

func TestThePathEndsInTheMajorVersionFromVersion2On(t *testing.T) {
	for _, c := range []struct{ address, version, want, refusal string }{
		{"example.org/a", "1.9.0", "example.org/a", ""},
		{"example.org/a", "2.1.0", "example.org/a/v2", ""},
		{"example.org/a/v2", "2.1.0", "example.org/a/v2", ""},
		{"example.org/v2/a", "10.0.0", "example.org/v2/a/v10", ""},
		{"example.org/a/v2", "3.0.0", "", "says 3.0.0: write MODULE=example.org/a"},
		{"example.org/a/v1", "2.1.0", "", "leave it out"},
		{"outrider", "2.1.0", "", "does not begin with a host"},
	} {
		got, err := modulePath(c.address, c.version)
		if got != c.want || (err != nil) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
