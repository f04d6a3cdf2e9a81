package spool

import (
	"cmp"
	"os"

	"golang.org/x/sys/unix"
)

// createNameless returns a new file in dir that never has a name.
func createNameless(dir string) (*os.File, error) { return open(dir, unix.O_TMPFILE) }

// flush writes a file to the disk, and removes it from the page cache. Another goroutine may close it meanwhile.
func flush(file *os.File) error {
	if err := file.Sync(); err != nil {
		return err
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) {
		_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) // the kernel can also drop clean pages later
	})
}

// inMemory reports whether the files of a file system count as the container's memory.
func inMemory(disk *unix.Statfs_t) bool { return disk.Type == unix.TMPFS_MAGIC }

// blockSize returns the unit of the disk's free blocks. Bsize is only the preferred size of a transfer.
func blockSize(disk *unix.Statfs_t) float64 { return float64(cmp.Or(disk.Frsize, disk.Bsize)) }
