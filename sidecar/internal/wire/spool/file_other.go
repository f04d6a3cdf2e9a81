//go:build !linux

package spool

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

func createNameless(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// flush does nothing, because only Linux charges the page cache to a container.
func flush(*os.File) error { return nil }

func inMemory(*unix.Statfs_t) bool { return false }

// blockSize returns the unit of the disk's free blocks.
func blockSize(disk *unix.Statfs_t) float64 { return float64(disk.Bsize) }
