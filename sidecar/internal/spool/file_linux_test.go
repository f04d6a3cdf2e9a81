package spool

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeSpaceIsNotCountedInTheTransferSize(t *testing.T) {
	t.Parallel()
	if hasRoom(&unix.Statfs_t{Blocks: 1 << 20, Bsize: 1 << 20, Frsize: 4096, Bavail: spare / 4096}, 1) {
		t.Error("a write may use the spare space")
	}
}
