package folder

import (
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// enterFlags open a directory without the permission to list it.
const enterFlags = unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC

// inside confines a lookup to the directory in which it starts.
const inside = unix.RESOLVE_BENEATH | unix.RESOLVE_NO_MAGICLINKS

// openInside opens a name without ".." segments, and never leaves the folder. Only a link could lead out,
// so a path without any takes one system call, or two if it is missing. The directory is looked up each time, so that a deployment
// can replace it, or a link to it.
func (f *Folder) openInside(name string) (*descriptor, error) {
	fd, err := unix.Openat2(unix.AT_FDCWD, f.Dir+"/"+name, &unix.OpenHow{Flags: openFlags, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if err == nil {
		return &descriptor{fd: fd, resolved: name, target: name}, nil
	}
	if errors.Is(err, unix.ENOENT) && unix.Access(f.Dir, unix.F_OK) == nil {
		return nil, errMissingDirectly
	}
	dir, err := openAt(unix.AT_FDCWD, f.Dir+"/.", enterFlags, 0) // the dot requires the permission to enter it
	switch {
	case isInconclusive(err):
		return f.openInRoot(name)
	case err != nil:
		return nil, f.unreadable(err)
	}
	defer dir.close()

	opened, err := f.openBelow(dir, name)
	if errors.Is(err, unix.EACCES) {
		if unlistable, err := openAt(dir.fd, name, enterFlags, inside); err == nil {
			return unlistable, nil
		}
	}
	switch {
	case isInconclusive(err):
		return f.openInRoot(name)
	case err != nil:
		return nil, openError(err)
	}
	return opened, nil
}

// openBelow opens a name inside the folder's open directory, and notes where its links have led.
func (f *Folder) openBelow(dir *descriptor, name string) (*descriptor, error) {
	opened, err := openAt(dir.fd, name, openFlags, inside|unix.RESOLVE_NO_SYMLINKS)
	if err == nil {
		opened.resolved, opened.target = name, name
	}
	if !errors.Is(err, unix.ELOOP) {
		return opened, err
	}
	if opened, err = openAt(dir.fd, name, openFlags, inside); err != nil {
		return nil, err
	}
	path := opened.path()
	if target, ok := strings.CutPrefix(path, f.Dir+"/"); ok { // saves a system call
		opened.target = target
	} else if target, ok := strings.CutPrefix(path, dir.path()+"/"); ok {
		opened.target = target
	}
	return opened, nil
}

// path returns the path of an open file without links; "" if /proc is not mounted.
func (d *descriptor) path() string {
	path, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(d.fd))
	return path
}

// hasNoLinks reports whether the path of a directory is known to have no links.
func hasNoLinks(dir string) bool {
	fd, err := unix.Openat2(unix.AT_FDCWD, dir, &unix.OpenHow{Flags: enterFlags, Resolve: unix.RESOLVE_NO_SYMLINKS})
	return err == nil && unix.Close(fd) == nil
}

// openAt calls openat2(2), and repeats an interrupted call.
func openAt(dir int, name string, flags, resolve uint64) (*descriptor, error) {
	for {
		switch fd, err := unix.Openat2(dir, name, &unix.OpenHow{Flags: flags, Resolve: resolve}); {
		case err == nil:
			return &descriptor{fd: fd}, nil
		case !errors.Is(err, unix.EINTR):
			return nil, err
		}
	}
}

// isInconclusive reports whether openat2 gave no answer about the file: the kernel is older than 5.6, a sandbox
// forbids the call or its flags, or a rename has raced with it.
func isInconclusive(err error) bool {
	return errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EAGAIN)
}
