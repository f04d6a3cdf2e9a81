//go:build unix && !linux

package process

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// lock locks a file in the folder that all users share. It returns nil if that fails.
func lock(name string) (held io.Closer, taken bool) {
	file, err := os.OpenFile("/tmp/"+name, os.O_CREATE|os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o444)
	if err != nil {
		return nil, false
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = file.Close()
		return nil, errors.Is(err, syscall.EWOULDBLOCK)
	}
	return file, false
}
