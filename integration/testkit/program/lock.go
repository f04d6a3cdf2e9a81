package program

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// IsLocked reports whether a process holds a flock(2) on a folder. It tests that as systemd-tmpfiles does.
func IsLocked(t testing.TB, path string) bool {
	t.Helper()
	folder, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = folder.Close() }()
	return errors.Is(syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
