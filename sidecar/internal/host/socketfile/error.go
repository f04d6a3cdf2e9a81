package socketfile

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
)

// Error says why a socket could not be opened, and what to do.
type Error struct {
	Reason, Remedy string
	Err            error
}

func (e *Error) Error() string { return e.Reason + "; " + e.Remedy }

func (e *Error) Unwrap() error { return e.Err }

func explain(path string, err error) *Error {
	e := &Error{Reason: reason(err), Remedy: "choose another path", Err: err}
	dir := filepath.Dir(path)
	switch {
	case errors.Is(err, errNoSocket):
		e.Remedy = "remove it, or choose another path"
	case errors.Is(err, syscall.EADDRINUSE):
		e.Reason = "another process is listening on this socket"
		e.Remedy = "stop that process, or choose another path"
	case errors.Is(err, fs.ErrNotExist):
		e.Reason = "the directory " + dir + " does not exist"
		e.Remedy = "create it for the user of this process, or choose another path"
	case errors.Is(err, fs.ErrPermission):
		e.Remedy = fmt.Sprintf("allow this process (uid %d) to create and replace files in %s, or choose another path", os.Geteuid(), dir)
	}
	return e
}

// reason returns the innermost cause, without the words that outer errors repeat.
func reason(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number.Error()
	}
	return err.Error()
}
