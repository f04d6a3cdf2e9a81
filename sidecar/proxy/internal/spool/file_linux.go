package spool

import (
	"os"

	"golang.org/x/sys/unix"
)

// createNameless returns a new file in dir that never has a name.
func createNameless(dir string) (*os.File, error) { return open(dir, unix.O_TMPFILE) }

// flush writes a file to the disk, and removes it from the page cache.
func flush(file *os.File) error {
	if err := file.Sync(); err != nil {
		return err
	}
	_ = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) // the kernel can also drop clean pages later
	return nil
}
