// Package statedir gives each of the sidecars that share a volume a directory of its own.
//
// The directories are named UID-1, UID-2 and so on. A sidecar holds a lock on the file "owner" in its directory,
// and writes its host name there. The modification time of the file "used" is when a sidecar last ran with that
// directory. They are reused, so there are never more than sidecars have run at once.
package statedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	ownerFile = "owner"
	usedFile  = "used"
	// markInterval limits the age of the mark that a killed sidecar leaves.
	markInterval = 5 * time.Second
)

// Claims holds directories until the process ends.
type Claims struct {
	// Host tells this container from the others. It outlasts a restart, but not a new container.
	Host string

	mu   sync.Mutex
	held map[string]*os.File // the locked owner files, by parent
}

// Claim returns a directory in parent that no other running sidecar has: the one that this host had before, or
// else the one that was in use last, so that a new container continues where the one that it replaces has stopped.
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
	existing := c.byPreference(parent)
	for i := 0; ; i++ {
		dir := numbered(parent, i+1)
		if i < len(existing) {
			dir = existing[i].dir
		}
		owner, err := lock(dir)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			continue
		}
		if err == nil {
			_ = os.WriteFile(owner.Name(), []byte(c.Host), 0o600) // on a full disk, the stored state is still of use
		}
		return owner, err
	}
}

// candidate is a directory that a sidecar has had.
type candidate struct {
	dir     string
	foreign int       // 1 if another host had it last, else 0
	used    time.Time // zero if it was never marked
}

// byPreference returns the directories of this user in the order in which Claim tries them.
func (c *Claims) byPreference(parent string) (all []candidate) {
	for n := 1; ; n++ {
		one := candidate{dir: numbered(parent, n)}
		host, err := os.ReadFile(filepath.Join(one.dir, ownerFile))
		if err != nil {
			break
		}
		if string(host) != c.Host {
			one.foreign = 1
		}
		if info, err := os.Stat(filepath.Join(one.dir, usedFile)); err == nil {
			one.used = info.ModTime()
		}
		all = append(all, one)
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Or(a.foreign-b.foreign, b.used.Compare(a.used)) })
	return all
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

// Run marks the claimed directories as used until ctx is done. The time of the last write to a directory cannot
// replace that mark, because every sidecar writes when it starts, and may then run for months.
func (c *Claims) Run(ctx context.Context) {
	for c.mark() && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(markInterval):
		}
	}
}

// mark reports whether there is a directory to mark. It ignores errors, which saving the state reports.
func (c *Claims) mark() bool {
	c.mu.Lock()
	owners := slices.Collect(maps.Values(c.held))
	c.mu.Unlock() // a disk that hangs must not block the Claim of a reload
	for _, owner := range owners {
		file := filepath.Join(filepath.Dir(owner.Name()), usedFile)
		_ = os.WriteFile(file, nil, 0o600)
		_ = os.Chtimes(file, time.Time{}, time.Now()) // the kernel's own time is coarser
	}
	return len(owners) > 0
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
