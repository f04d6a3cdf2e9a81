package spool

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// create returns a new file without a name in dir.
func create(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if file, err := createNameless(dir); err == nil {
		return file, nil
	}
	return createAndUnlink(dir)
}

// CheckDir returns an error if this process could create no file in dir, or could not create dir. It changes nothing.
func CheckDir(dir string) error {
	for {
		err := unix.Faccessat(unix.AT_FDCWD, dir+"/.", unix.W_OK|unix.X_OK, unix.AT_EACCESS)
		if err == nil {
			return nil
		}
		parent := filepath.Dir(dir)
		if !errors.Is(err, unix.ENOENT) || parent == dir {
			return fmt.Errorf("cannot write to %s: %w", dir, err)
		}
		dir = parent
	}
}

// createAndUnlink is createNameless for file systems that require a name.
func createAndUnlink(dir string) (*os.File, error) {
	file, err := open(filepath.Join(dir, ".body-"+rand.Text()), unix.O_CREAT)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// open avoids os.OpenFile, which offers the file to the runtime's poller. On a FUSE volume that call
// can block without giving up its processor.
func open(path string, flags int) (*os.File, error) {
	for {
		fd, err := unix.Open(path, flags|unix.O_RDWR|unix.O_EXCL|unix.O_CLOEXEC, 0o600)
		if err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, &os.PathError{Op: "open", Path: path, Err: err}
		}
	}
}
