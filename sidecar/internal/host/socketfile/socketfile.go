// Package socketfile opens listeners on Unix domain sockets and looks after their files: it
// replaces those that a crashed process has left, sets their mode, and removes them at the end.
package socketfile

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Listener is a listener on a Unix domain socket. Close removes the socket's file, unless another
// process has replaced it.
type Listener struct {
	*net.UnixListener
	path    string
	created fs.FileInfo // nil for a name in the abstract namespace, which has no file
	removal sync.Once
}

// Listen opens a listener on path. A path that begins with @ is a name in Linux's abstract
// namespace. Its errors are of type *Error.
func Listen(path string, mode fs.FileMode) (*Listener, error) {
	if strings.HasPrefix(path, "@") {
		ln, err := open(path, func(int) {})
		if err != nil {
			return nil, explain(path, err)
		}
		return &Listener{UnixListener: ln, path: path}, nil
	}
	defer lock(filepath.Dir(path))()
	if err := removeStale(path); err != nil {
		return nil, explain(path, err)
	}
	// The kernel gives a new file the mode of the socket, less the umask. So it never permits more
	// than mode.
	ln, err := open(path, func(fd int) { _ = syscall.Fchmod(fd, uint32(mode)) })
	if err != nil {
		return nil, explain(path, err)
	}
	ln.SetUnlinkOnClose(false)
	l := &Listener{UnixListener: ln, path: path}
	if l.created, err = os.Lstat(path); err == nil {
		err = os.Chmod(path, mode)
	}
	if err != nil {
		l.removal.Do(l.remove)
		return nil, explain(path, errors.Join(err, ln.Close()))
	}
	return l, nil
}

// open listens on path. prepare gets the descriptor of the socket before it has a name.
func open(path string, prepare func(fd int)) (*net.UnixListener, error) {
	how := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { prepare(int(fd)) })
	}}
	ln, err := how.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	return ln.(*net.UnixListener), nil
}

// SetMode changes the mode of the socket's file.
func (l *Listener) SetMode(mode fs.FileMode) error {
	if !l.ownsFile() {
		return nil
	}
	return os.Chmod(l.path, mode)
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.removal.Do(func() {
		if l.created != nil {
			defer lock(filepath.Dir(l.path))()
			l.remove()
		}
	})
	return l.UnixListener.Close()
}

// remove removes the file of the open socket. A file that cannot be removed is replaced by the next
// process.
func (l *Listener) remove() {
	if l.ownsFile() {
		_ = os.Remove(l.path)
	}
}

// ownsFile reports whether the file at path is still that of this socket. While the socket is open,
// no other file gets the same inode.
func (l *Listener) ownsFile() bool {
	now, err := os.Lstat(l.path)
	return err == nil && l.created != nil && os.SameFile(now, l.created)
}

// RemoveStale removes the file of a socket on which no process listens any more, if there is one.
func RemoveStale(path string) error {
	if strings.HasPrefix(path, "@") {
		return nil
	}
	defer lock(filepath.Dir(path))()
	return removeStale(path)
}

var errNoSocket = errors.New("the path exists and is not a socket")

// removeStale removes a socket on which no process listens any more.
func removeStale(path string) error {
	old, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case old.Mode().Type() != fs.ModeSocket:
		return errNoSocket
	}
	// A listener rejects this type with EPROTOTYPE. A connection would count as a client, and delay a sidecar's stop.
	conn, err := net.Dial("unixgram", path)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, fs.ErrPermission):
		return err
	case err == nil:
		_ = conn.Close()
	}
	return syscall.EADDRINUSE
}

// Processes that replace or remove sockets in the same directory take turns, or one could remove
// the socket that another has just opened.
const (
	maxLockWait = time.Second
	lockRetry   = 5 * time.Millisecond
)

// lock locks a directory against other sidecars and returns the function that unlocks it. It gives
// up after a second, since any program could hold such a lock.
func lock(dir string) (unlock func()) {
	d, err := os.Open(dir)
	if err != nil {
		return func() {}
	}
	for until := time.Now().Add(maxLockWait); time.Now().Before(until); time.Sleep(lockRetry) {
		if err := syscall.Flock(int(d.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
			break
		}
	}
	return func() { _ = d.Close() }
}
