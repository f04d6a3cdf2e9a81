package app

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestRemovedFolderIsFoundBehindItsMountPoint(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	held, err := os.Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	mount := fmt.Sprint("/proc/self/fd/", held.Fd()) // like a mount, it keeps leading to the removed folder
	if got := removedFolderOf(filepath.Join(mount, "scripts", "route.js")); got != "" {
		t.Errorf("a missing file is blamed on %s", got)
	}

	if err := os.Remove(folder); err != nil {
		t.Fatal(err)
	}
	if got := removedFolderOf(filepath.Join(mount, "scripts", "route.js")); got != "the folder that is mounted at "+mount {
		t.Errorf("behind the mount point: %q", got)
	}
	if got := removedFolderOf(filepath.Join(folder, "scripts", "route.js")); got != "" {
		t.Errorf("a path that can come back is blamed on %s", got)
	}
}
