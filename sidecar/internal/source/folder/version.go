package folder

import (
	"errors"
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// Version identifies the content of a file on this machine. It can be the key of a map.
type Version struct {
	device, inode uint64
	size          int64

	// changed is the change time in nanoseconds. Unlike the modification time, no program can set it.
	changed int64
	// modified is the modification time in seconds, since many ways to copy a file drop the fraction.
	modified int64
}

func versionOf(stat *unix.Stat_t) Version {
	modified, _ := stat.Mtim.Unix()
	device := uint64(stat.Dev) //nolint:unconvert // its type depends on the system
	return Version{device: device, inode: stat.Ino, size: stat.Size, changed: stat.Ctim.Nano(), modified: modified}
}

// VersionAt returns the version of the file at a path, wherever its links lead.
func VersionAt(path string) (Version, error) {
	var stat unix.Stat_t
	for {
		if err := unix.Stat(path, &stat); !errors.Is(err, unix.EINTR) {
			return versionOf(&stat), err
		}
	}
}

// Size returns the length of the content in bytes.
func (v Version) Size() int64 { return v.size }

// settleTime is the longest tick of a file system's clock. Two writes within one tick leave the same Version.
const settleTime = time.Second

// IsSettled reports whether the file is old enough that any further change gives it another version.
func (v Version) IsSettled(now time.Time) bool { return now.Sub(time.Unix(0, v.changed)) >= settleTime }

// Version returns the version of the file that is the body of the response. It returns false if the body
// is not a whole file, or if the file is so new that it could change and keep its version.
func (r *Response) Version(now time.Time) (Version, bool) {
	return r.whole, r.whole.size > 0 && r.whole.IsSettled(now)
}

// Reopen returns a reader of the content that Version identifies, which stays valid after Close. If the
// file has changed, the reader ends with an error instead of io.EOF. Reopen does not wait for the disk.
func (r *Response) Reopen() (io.ReadCloser, error) {
	fd, err := unix.FcntlInt(uintptr(r.file.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	file := &descriptor{fd: fd}
	return &versionReader{file: file, version: r.whole, content: io.NewSectionReader(file, 0, r.whole.size)}, nil
}

type versionReader struct {
	file    *descriptor
	version Version
	content io.Reader
}

var errChanged = errors.New("the file changed while it was read")

func (r *versionReader) Read(p []byte) (int, error) {
	n, err := r.content.Read(p)
	if errors.Is(err, io.EOF) {
		var stat unix.Stat_t
		if r.file.stat(&stat) != nil || versionOf(&stat) != r.version {
			return n, errChanged
		}
	}
	return n, err
}

func (r *versionReader) Close() error {
	r.file.close()
	return nil
}
