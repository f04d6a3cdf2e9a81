// Package atomicfile writes files so that a reader finds either the old content or all of the new
// one, also after a crash of the machine. It writes a temporary file in the same directory, syncs
// it, and only then gives it its name.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const (
	temporaryName = ".outrider-*"
	privateMode   = 0o600 // that of os.CreateTemp
)

// Write creates or replaces the file at path. The umask does not limit what mode grants to other users.
// A symbolic link is replaced, not followed. A file that is a mount point cannot be replaced: the
// error is syscall.EBUSY.
func Write(path string, content []byte, mode fs.FileMode) error {
	return WriteFunc(path, mode, writing(content))
}

// WriteFunc is like Write, but fill writes the content. It may also set the owner, and must not
// close the file. If it fails, the file at path stays as it was.
func WriteFunc(path string, mode fs.FileMode, fill func(*os.File) error) error {
	temporary, err := CreateTemp(filepath.Dir(path), temporaryName, mode, fill)
	if err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		_ = os.Remove(temporary)
		return err
	}
	return nil
}

// Create is like Write, but the error is fs.ErrExist if the file exists, so the first of several
// writers wins. It needs a file system with hard links.
func Create(path string, content []byte, mode fs.FileMode) error {
	temporary, err := CreateTemp(filepath.Dir(path), temporaryName, mode, writing(content))
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temporary) }()
	return os.Link(temporary, path)
}

func writing(content []byte) func(*os.File) error {
	return func(file *os.File) error {
		_, err := file.Write(content)
		return err
	}
}

// CreateTemp writes a file with a new name, which it chooses as os.CreateTemp does, and returns its path.
// After an error it leaves no file.
func CreateTemp(dir, pattern string, mode fs.FileMode, fill func(*os.File) error) (string, error) {
	file, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return "", err
	}
	err = fill(file)
	if err == nil && mode != privateMode { // some network volumes refuse every chmod
		err = file.Chmod(mode)
	}
	if err == nil {
		err = syncIfSupported(file)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name())
		return "", err
	}
	return file.Name(), nil
}

// syncIfSupported flushes a file to its disk, unless the file system has no fsync(2).
func syncIfSupported(file *os.File) error {
	err := file.Sync()
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}
