package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTheModulePathIsReplaced(t *testing.T) {
	folder := t.TempDir()
	file := filepath.Join(folder, "file")
	before := "import \"old/sidecar/app\"\n-X old/sidecar/cli.release= /etc/old/scripts example.org/old/sidecar old/scriptsx\nmodule old/integration/x\nrequire old v0.0.0\nreplace old => ../..\n"
	after := "import \"example.org/a/sidecar/app\"\n-X example.org/a/sidecar/cli.release= /etc/old/scripts example.org/old/sidecar old/scriptsx\nmodule example.org/a/integration/x\nrequire example.org/a v0.0.0\nreplace example.org/a => ../..\n"
	if err := os.WriteFile(file, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	changed, err := rename(folder, "old", "example.org/a")
	if got, _ := os.ReadFile(file); err != nil || changed != 1 || string(got) != after {
		t.Errorf("%d files, %v:\n%s", changed, err, got)
	}
}
