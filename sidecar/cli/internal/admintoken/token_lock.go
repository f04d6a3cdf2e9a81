package admintoken

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"outrider/sidecar/internal/host/tempfolder"
)

// tokenLocks holds a lock (flock(2)) on the token file of each open admin listener. The kernel
// releases it however the process ends, so it tells commands which files are current.
type tokenLocks struct {
	mu    sync.Mutex
	files map[string]*lockedToken // The key is the value of admin.listen.
}

// lockedToken is a locked token file, whose folder is protected from cleaners of temporary files.
type lockedToken struct {
	*os.File

	releaseFolder func()
}

// A command that tests the lock holds it for a moment.
const (
	lockAttempts = 20
	lockPause    = 10 * time.Millisecond
)

// hold locks the token file of a listener. If that fails the token still works, but commands do
// not list this sidecar.
func (l *tokenLocks) hold(listen, path string) {
	l.release(listen)
	file, err := lockToken(path, syscall.LOCK_EX)
	for attempts := 1; errors.Is(err, syscall.EWOULDBLOCK) && attempts < lockAttempts; attempts++ {
		time.Sleep(lockPause)
		file, err = lockToken(path, syscall.LOCK_EX)
	}
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.files == nil {
		l.files = make(map[string]*lockedToken)
	}
	l.files[listen] = &lockedToken{file, tempfolder.Keep(filepath.Dir(path))}
}

// release unlocks the token file of a listener, and returns its path; "" if it held none, or if a
// listener with the same port still needs the file.
func (l *tokenLocks) release(listen string) (unused string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	file := l.files[listen]
	if file == nil {
		return ""
	}
	_ = file.Close()
	file.releaseFolder()
	delete(l.files, listen)
	for _, other := range l.files {
		if other.Name() == file.Name() {
			return ""
		}
	}
	return file.Name()
}

// isTokenLocked reports whether a running sidecar holds the lock on a token file. It tries a shared
// lock, so that commands do not mistake each other for a sidecar.
func isTokenLocked(path string) bool {
	file, err := lockToken(path, syscall.LOCK_SH)
	if err == nil {
		_ = file.Close()
	}
	return errors.Is(err, syscall.EWOULDBLOCK)
}

// lockToken opens and locks a file without waiting, even if it is a pipe.
func lockToken(path string, how int) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), how|syscall.LOCK_NB); err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}
