package spool

import (
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeSpaceIsNotCountedInTheTransferSize(t *testing.T) {
	t.Parallel()
	if hasRoom(&unix.Statfs_t{Blocks: 1 << 20, Bsize: 1 << 20, Frsize: 4096, Bavail: spare / 4096}, 1) {
		t.Error("a write may use the spare space")
	}
}

func TestADirectoryThatIsNotWritableIsAnError(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/closed"
	runtime.LockOSThread() // without capabilities, modes apply to root too; the thread ends with the test
	var none [2]unix.CapUserData
	if err := errors.Join(os.Mkdir(dir, 0o500), unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])); err != nil {
		t.Fatal(err)
	}
	if _, err := create(dir); !errors.Is(err, os.ErrPermission) {
		t.Errorf("got %v", err)
	}
}
