package folder

import "golang.org/x/sys/unix"

// openWithoutLinks opens a path in one system call; false if it contains a link, or after any failure.
func openWithoutLinks(path string) (fd int, ok bool) {
	fd, err := unix.Openat2(unix.AT_FDCWD, path, &unix.OpenHow{Flags: openFlags, Resolve: unix.RESOLVE_NO_SYMLINKS})
	return fd, err == nil
}
