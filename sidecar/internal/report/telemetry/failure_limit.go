package telemetry

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// FailuresPerSecond is the number of failed requests that are logged individually within a second.
// The others are counted in one line per cluster, because in an outage every request fails.
const FailuresPerSecond = 100

// failureLimit decides which failed requests are logged individually. Its methods can be called
// concurrently.
type failureLimit struct {
	exceeded chan struct{} // tells run that requests were only counted

	mu     sync.Mutex // guards the fields below
	began  time.Time  // start of the current second
	logged int
	rest   map[string]int // number of other requests, by cluster
}

func newFailureLimit() failureLimit {
	return failureLimit{exceeded: make(chan struct{}, 1), rest: make(map[string]int)}
}

// allows reports whether a request is logged individually, and counts it.
func (f *failureLimit) allows(cluster string, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.began) >= time.Second {
		f.began, f.logged = now, 0
	}
	if f.logged < FailuresPerSecond {
		f.logged++
		return true
	}
	f.rest[cluster]++
	select {
	case f.exceeded <- struct{}{}:
	default:
	}
	return false
}

// run calls summarize for each cluster at the end of every second in which requests were only
// counted, until ctx is done.
func (f *failureLimit) run(ctx context.Context, summarize func(cluster string, requests int)) {
	for over := false; !over; {
		select {
		case <-f.exceeded:
			f.awaitSecond(ctx)
		case <-ctx.Done():
		}
		over = ctx.Err() != nil
		rest := f.takeRest()
		for _, cluster := range slices.Sorted(maps.Keys(rest)) {
			summarize(cluster, rest[cluster])
		}
	}
}

// awaitSecond waits until the current second is over.
func (f *failureLimit) awaitSecond(ctx context.Context) {
	f.mu.Lock()
	left := time.Until(f.began.Add(time.Second))
	f.mu.Unlock()
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// takeRest returns the requests that were only counted, and begins to count anew.
func (f *failureLimit) takeRest() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	rest := f.rest
	f.rest = make(map[string]int)
	return rest
}
