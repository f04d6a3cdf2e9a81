package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestRotatingAReadOnlyFileSaysThatAMountKeepsTheOldKey(t *testing.T) {
	path, old := filepath.Join(t.TempDir(), "gossip.key"), newKey()
	if err := os.WriteFile(path, []byte(old), 0o400); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := withoutCapabilities(func() error { return rotateKey(t.Context(), &out, path, 0) }); err != nil {
		t.Fatal(err)
	}
	if strings.Count(out.String(), "keeps the old key") != 1 {
		t.Errorf("printed %q", out.String())
	}
	if after, err := os.ReadFile(path); err != nil || strings.Contains(string(after), old) {
		t.Errorf("the file holds %q: %v", after, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o400 {
		t.Errorf("the mode has changed: %v, %v", info, err)
	}
}

// withoutCapabilities calls do on a thread for which file modes count even if it belongs to root.
func withoutCapabilities(do func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		var none [2]unix.CapUserData
		err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])
		if err == nil {
			err = do()
		}
		result <- err
	}()
	return <-result
}
