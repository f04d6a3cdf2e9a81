// Package faketime runs tests in bubbles of testing/synctest, without crashing the race detector.
//
// The Go runtime gives all timers of a bubble the same race context, which is corrupted if two
// goroutines receive from expired timers at the same time. So under the race detector, the process
// has one processor while a bubble exists. The detector still finds data races, because it looks
// for missing synchronization, not for simultaneous access.
package faketime

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"
)

// Test runs test in a bubble, like synctest.Test.
func Test(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	defer oneProcessor.acquire()()
	synctest.Test(t, test)
}

// Property runs one case of a property test in a bubble, like rapid.SyncTest.
func Property(t *rapid.T, test func(t *rapid.T)) {
	t.Helper()
	defer oneProcessor.acquire()()
	rapid.SyncTest(t, test)
}

var oneProcessor processorLimit //nolint:gochecknoglobals // GOMAXPROCS belongs to the process

// processorLimit keeps GOMAXPROCS at 1 while it has holders, under the race detector only.
type processorLimit struct {
	mu      sync.Mutex // guards the fields below
	holders int
	before  int
}

func (l *processorLimit) acquire() (release func()) {
	if !raceDetector {
		return func() {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holders++; l.holders == 1 {
		l.before = runtime.GOMAXPROCS(1)
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.holders--; l.holders == 0 {
			runtime.GOMAXPROCS(l.before)
		}
	}
}
