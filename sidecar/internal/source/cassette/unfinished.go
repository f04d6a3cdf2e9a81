package cassette

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// rewindWait limits how long a rewind waits for responses, since they may have no end.
const rewindWait = 3 * time.Second

// unfinished holds the recordings whose response has begun. A test that needs only the status ends before
// they do. Its zero value is ready.
type unfinished struct {
	mu   sync.Mutex // guards done
	done map[*Recording]chan struct{}
}

func (u *unfinished) add(r *Recording) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.done == nil {
		u.done = map[*Recording]chan struct{}{}
	}
	if u.done[r] == nil {
		u.done[r] = make(chan struct{})
	}
}

func (u *unfinished) remove(r *Recording) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if done := u.done[r]; done != nil {
		close(done)
		delete(u.done, r)
	}
}

// await waits for the end of the present recordings, for rewindWait at most.
func (u *unfinished) await() {
	u.mu.Lock()
	all := slices.Collect(maps.Values(u.done))
	u.mu.Unlock()
	timeout := time.After(rewindWait)
	for _, done := range all {
		select {
		case <-done:
		case <-timeout:
			return
		}
	}
}
