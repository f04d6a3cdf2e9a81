package folder

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// file is an open regular file.
type file struct {
	*descriptor
	Version

	// name is the file's path below the folder.
	name        string
	contentType string

	validators

	// lacksSlash is set for the index of a directory that was requested without the final slash.
	lacksSlash bool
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

var errOutside = errors.New("a link is absolute or leads out of the folder; make it relative, or add the directory of its target to links")

// errMissingDirectly is errMissing from a lookup that has met no link, not even in the folder's own path.
var errMissingDirectly = fmt.Errorf("%w", errMissing)

//nolint:errorlint // otherwise a wrapped one concerns the fallback, which has to exist
func isAbsent(err error) bool {
	_, ok := err.(absence)
	return ok || err == errMissingDirectly
}

// find opens the file that the path of a request names.
func (f *Folder) find(escaped string) (file, error) {
	name, err := fileName(escaped)
	if err != nil {
		return file{}, err
	}
	if strings.HasSuffix(escaped, "/") {
		return f.openIndex(name)
	}
	found, err := f.open(name)
	if errors.Is(err, errDirectory) {
		found, err = f.openIndex(name + "/")
		found.lacksSlash = true
	}
	return found, err
}

func (f *Folder) openIndex(dir string) (file, error) {
	found, err := f.open(dir + index)
	if isAbsent(err) && f.OtherIndex != "" {
		return f.open(dir + f.OtherIndex)
	}
	return found, err
}

// redirects reports whether the response only adds a slash to the path.
func (f *file) redirects(q *Request) bool {
	if !f.lacksSlash {
		return false
	}
	_, ok := withSlash(q.ClientTarget())
	return ok
}

func (f *Folder) open(name string) (file, error) {
	opened, err := f.openInside(name)
	if len(f.Links) > 0 && errors.Is(err, errOutside) {
		opened, err = f.openLinked(name)
	}
	if err != nil {
		return file{}, err
	}
	var stat unix.Stat_t
	switch err = opened.stat(&stat); {
	case err != nil:
	case stat.Mode&unix.S_IFMT == unix.S_IFREG:
		found := file{descriptor: opened, Version: versionOf(&stat), name: name, contentType: ContentType(name)}
		found.chooseValidators(f.Dir, time.Unix(stat.Mtim.Unix()), time.Now())
		return found, nil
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
	case 0, syscall.EXDEV: // os.Root refuses such a path with an error that it does not export
		return errOutside
	case syscall.ENOENT, syscall.ENOTDIR, syscall.ENAMETOOLONG, syscall.EILSEQ, syscall.EINVAL:
		return errMissing
	case syscall.ENXIO, syscall.EOPNOTSUPP: // a socket
		return errSpecial
	}
	return errno
}
