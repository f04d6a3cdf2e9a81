package spool

import (
	"os"

	"golang.org/x/sys/unix"
)

// Space is a directory, and the number of bytes that files may take in it.
type Space struct {
	Dir  string
	Size int64
}

const (
	temporarySize = 1 << 30
	// Files on a tmpfs may take this fraction of the container's memory.
	memoryDivisor = 8
)

// Temporary returns the space for bodies if the operator has chosen none. memory is the size of the container,
// or 0 if that is unknown.
func Temporary(memory int64) Space {
	dir := chooseDir(os.TempDir(), isWritableDisk)
	return Space{dir, sizeOf(fileSystemOf(dir), memory)}
}

// chooseDir returns the directory for large files in place of a default one that lies in memory, or is read-only.
// Any other one is the operator's choice.
func chooseDir(dir string, isWritableDisk func(string) bool) string {
	const forLargeFiles = "/var/tmp"
	if (dir == "/tmp" || dir == "/dev/shm") && !isWritableDisk(dir) && isWritableDisk(forLargeFiles) {
		return forLargeFiles
	}
	return dir
}

func isWritableDisk(dir string) bool {
	disk := fileSystemOf(dir)
	return disk != nil && !inMemory(disk) && CheckDir(dir) == nil
}

// fileSystemOf returns nil if the directory does not exist.
func fileSystemOf(dir string) *unix.Statfs_t {
	disk := new(unix.Statfs_t)
	if unix.Statfs(dir, disk) != nil {
		return nil
	}
	return disk
}

func sizeOf(disk *unix.Statfs_t, memory int64) int64 {
	size := int64(temporarySize)
	if disk == nil || !inMemory(disk) {
		return size
	}
	if memory > 0 {
		size = min(size, memory/memoryDivisor)
	}
	if disk.Blocks > 0 {
		size = min(size, max(int64(float64(disk.Blocks)*blockSize(disk))-spare, 0))
	}
	return size
}
