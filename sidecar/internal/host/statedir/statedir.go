// Package statedir gives each of the sidecars that share a volume a directory of its own.
//
// The directories are named UID-1, UID-2 and so on. A sidecar holds a lock on the file "owner" in its directory,
// and writes its host name there. They are reused, so there are never more than sidecars have run at once.
package statedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

const ownerFile = "owner"

// Claims holds directories until the process ends.
type Claims struct {
	// Host tells this container from the others. It outlasts a restart, but not a new container.
	Host string

	mu   sync.Mutex
	held map[string]*os.File // the locked owner files, by parent
}

// Claim returns a directory in parent that no other running sidecar has: the one that this host had before, or
// else the first free one, so that a new container continues where the one that it replaces has stopped.
// Further calls return the same.
func (c *Claims) Claim(parent string) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held[parent] == nil {
		owner, err := c.take(parent)
		if err != nil {
			return "", err
		}
		if c.held == nil {
			c.held = map[string]*os.File{}
		}
		c.held[parent] = owner
	}
	return filepath.Dir(c.held[parent].Name()), nil
}

func (c *Claims) take(parent string) (*os.File, error) {
	for n := c.earlier(parent); ; n++ {
		owner, err := lock(numbered(parent, n))
		if errors.Is(err, syscall.EWOULDBLOCK) {
			continue
		}
		if err == nil {
			_ = os.WriteFile(owner.Name(), []byte(c.Host), 0o600) // on a full disk, the stored state is still of use
		}
		return owner, err
	}
}

// earlier returns the number of the first directory that this host has had, or 1.
func (c *Claims) earlier(parent string) int {
	for n := 1; ; n++ {
		host, err := os.ReadFile(filepath.Join(numbered(parent, n), ownerFile))
		if err != nil {
			return 1
		}
		if string(host) == c.Host {
			return n
		}
	}
}

// numbered includes the user, because a one-off container that runs as root would leave files that the app's user
// cannot replace.
func numbered(parent string, n int) string {
	return filepath.Join(parent, fmt.Sprintf("%d-%d", os.Getuid(), n))
}

// lock creates a directory if it is missing, and returns its locked owner file.
func lock(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	owner, err := os.OpenFile(filepath.Join(dir, ownerFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(owner.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = owner.Close()
		return nil, fmt.Errorf("lock %s: %w", owner.Name(), err)
	}
	return owner, nil
}

// Share lets every user claim a directory in each subdirectory of volumes, and returns those. As in /tmp, no user
// can remove the directory of another.
func Share(volumes string) (shared []string, err error) {
	entries, err := os.ReadDir(volumes)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		dir := filepath.Join(volumes, entry.Name())
		if err := os.Chmod(dir, fs.ModePerm|fs.ModeSticky); err != nil {
			return nil, err
		}
		shared = append(shared, dir)
	}
	if len(shared) == 0 {
		return nil, fmt.Errorf("%s has no subdirectory; mount each volume on one", volumes)
	}
	return shared, nil
}
