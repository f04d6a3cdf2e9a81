package folder

import (
	"errors"

	"golang.org/x/sys/unix"
)

// enterFlags open a directory without the permission to list it.
const enterFlags = unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC

// openInside opens a name without ".." segments, and never leaves the folder. Only a link could lead out,
// so a path without any takes one system call, or two if it is missing. The directory is looked up each time, so that a deployment
// can replace it, or a link to it.
func (f *Folder) openInside(name string) (*descriptor, error) {
	fd, err := unix.Openat2(unix.AT_FDCWD, f.Dir+"/"+name, &unix.OpenHow{Flags: openFlags, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if err == nil {
		return &descriptor{fd: fd, resolved: name}, nil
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

	const inside = unix.RESOLVE_BENEATH | unix.RESOLVE_NO_MAGICLINKS
	opened, err := openAt(dir.fd, name, openFlags, inside)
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
