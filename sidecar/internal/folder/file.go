package folder

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// file is an open regular file.
type file struct {
	*descriptor
	name       string // below the folder
	size       int64
	inode      uint64
	changed    time.Time // unlike the modification time, a reproducible build cannot set it
	lacksSlash bool      // it is the index of a directory whose path came without the final slash
}

// index is the file that a directory serves.
const index = "index.html"

// absence is an ordinary reason why a path names no file. It needs no operator's attention.
type absence string

func (a absence) Error() string { return string(a) }

const (
	errMissing   absence = "there is no such file"
	errDirectory absence = "it is a directory"
	errSpecial   absence = "it is not a regular file"
	errHidden    absence = "names that begin with a dot are not served"
	errSpelling  absence = "the path has a doubled slash, a backslash or an escape that a folder does not accept"
)

var errOutside = errors.New("a link is absolute or leads out of the folder; make it relative, or serve its target as another cluster")

func isAbsent(err error) bool {
	_, ok := err.(absence) //nolint:errorlint // a wrapped one concerns the fallback, which has to exist
	return ok
}

// find opens the file that the path of a request names.
func (f *Folder) find(escaped string) (file, error) {
	name, err := fileName(escaped)
	if err != nil {
		return file{}, err
	}
	if strings.HasSuffix(escaped, "/") {
		return f.open(name + index)
	}
	found, err := f.open(name)
	if errors.Is(err, errDirectory) {
		found, err = f.open(name + "/" + index)
		found.lacksSlash = true
	}
	return found, err
}

func (f *Folder) open(name string) (file, error) {
	opened, err := f.openInside(name)
	if err != nil {
		return file{}, err
	}
	var stat unix.Stat_t
	switch err = opened.stat(&stat); {
	case err != nil:
	case stat.Mode&unix.S_IFMT == unix.S_IFREG:
		return file{descriptor: opened, name: name, size: stat.Size, inode: stat.Ino, changed: time.Unix(stat.Ctim.Unix())}, nil
	case stat.Mode&unix.S_IFMT == unix.S_IFDIR:
		err = errDirectory
	default:
		err = errSpecial
	}
	opened.close()
	return file{}, err
}

func openError(err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case 0: // os.Root has refused the path, with an error that it does not export
		return errOutside
	case syscall.ENOENT, syscall.ENOTDIR, syscall.ENAMETOOLONG, syscall.EILSEQ, syscall.EINVAL:
		return errMissing
	case syscall.ENXIO, syscall.EOPNOTSUPP: // a socket
		return errSpecial
	}
	return errno
}

// appendTag appends the entity tag. The inode tells files apart that were written in the same tick
// of the clock, and that a script or a link serves at one URL.
func (f *file) appendTag(dst []byte) []byte {
	var identity [24]byte
	binary.BigEndian.PutUint64(identity[:], f.inode)
	binary.BigEndian.PutUint64(identity[8:], uint64(f.size))
	binary.BigEndian.PutUint64(identity[16:], uint64(f.changed.UnixNano()))
	hash := fnv.New64a()
	_, _ = hash.Write(identity[:])
	return append(strconv.AppendUint(append(dst, '"'), hash.Sum64(), 16), '"')
}
