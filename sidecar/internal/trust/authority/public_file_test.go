package authority

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAnyUserMayExecuteAPublishedProgram(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bin", "node")
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil { // as with umask 077
		t.Fatal(err)
	}
	if err := PublishProgram(path, []byte("#!/bin/sh\n")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{filepath.Dir(path), path} {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != 0o755 {
			t.Errorf("%s has the mode %v", name, got)
		}
	}
}
