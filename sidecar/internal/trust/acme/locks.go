package acme

import (
	"context"
	"sync"
)

// locks are certmagic's named locks, in memory. Its lock files would delay orders after a crash.
type locks struct {
	held sync.Map // of *lock, by name
}

type lock struct {
	owner    *storage
	released chan struct{}
}

// acquire waits for a lock. It never succeeds after ctx is done.
func (l *locks) acquire(ctx context.Context, name string, owner *storage) error {
	for {
		other, taken := l.held.LoadOrStore(name, &lock{owner, make(chan struct{})})
		if !taken {
			break
		}
		select {
		case <-other.(*lock).released:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := ctx.Err()
	if err != nil {
		l.release(name)
	}
	return err
}

func (l *locks) release(name string) {
	if held, ok := l.held.LoadAndDelete(name); ok {
		close(held.(*lock).released)
	}
}

// awaitRelease waits for the locks of an owner. A renewal holds one until it has saved all its files, and
// certmagic offers no other way to wait for it.
func (l *locks) awaitRelease(owner *storage) {
	for _, held := range l.held.Range {
		if held := held.(*lock); held.owner == owner {
			<-held.released
		}
	}
}
