package folder

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// openFlags keep a special file from blocking, or from becoming the terminal, before it is refused.
const openFlags = unix.O_RDONLY | unix.O_NONBLOCK | unix.O_NOCTTY | unix.O_CLOEXEC

// descriptor is an open file. It does without an os.File where it can, since creating one takes
// two system calls.
type descriptor struct {
	fd    int
	owner *os.File // owner is nil unless os.Root has opened the file.
	// resolved is the file's name without links, below the folder or one of its Links; "" if that is not known.
	resolved string
	// target is the Target of a [Candidate]; "" if that is not known.
	target string
}

// openInRoot is openInside for any system. It takes two system calls for each directory on the way, and
// needs the permission to list them.
func (f *Folder) openInRoot(name string) (*descriptor, error) {
	root, err := os.OpenRoot(f.Dir)
	if err != nil {
		return nil, f.unreadable(err)
	}
	defer func() { _ = root.Close() }()
	opened, err := root.OpenFile(name, openFlags, 0)
	if err != nil {
		return nil, openError(err)
	}
	return &descriptor{fd: int(opened.Fd()), owner: opened}, nil
}

// ReadAt implements io.ReaderAt.
func (d *descriptor) ReadAt(p []byte, offset int64) (read int, err error) {
	for read < len(p) {
		switch n, err := unix.Pread(d.fd, p[read:], offset+int64(read)); {
		case n > 0:
			read += n
		case err == nil:
			return read, io.EOF
		case !errors.Is(err, unix.EINTR):
			return read, err
		}
	}
	return read, nil
}

// stat repeats an interrupted call, which network file systems can cause.
func (d *descriptor) stat(into *unix.Stat_t) error {
	for {
		if err := unix.Fstat(d.fd, into); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func (d *descriptor) close() {
	if d.owner != nil {
		d.owner.Close()
	} else {
		_ = unix.Close(d.fd)
	}
	d.fd = -1
}
