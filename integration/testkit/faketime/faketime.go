// Package faketime runs tests in bubbles of testing/synctest, without crashing the race detector.
//
// The Go runtime gives all timers of a bubble the same race context, which is corrupted if two
// goroutines receive from expired timers at the same time. So under the race detector, the process
// has one processor while a bubble exists. The detector still finds data races, because it looks
// for missing synchronization, not for simultaneous access. A test in real time could miss its
// timeouts on that processor, so under the race detector a test in fake time runs alone.
package faketime

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"
)

// Parallel is t.Parallel for a test that uses fake time, or has a subtest that does. Under the race detector
// it does nothing.
func Parallel(t *testing.T) {
	if !raceDetector {
		t.Parallel()
	}
}

// Test runs test in a bubble, like synctest.Test.
func Test(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	if raceDetector && isParallel(t) {
		t.Fatal("this test would slow down those in real time; call faketime.Parallel instead of t.Parallel, also in its parents")
	}
	defer oneProcessor.acquire()()
	synctest.Test(t, test)
}

// Property runs one case of a property test in a bubble, like rapid.SyncTest.
func Property(t *rapid.T, test func(t *rapid.T)) {
	t.Helper()
	defer oneProcessor.acquire()()
	rapid.SyncTest(t, test)
}

// isParallel reports whether the test or a parent has called t.Parallel. Package testing tells that only by
// the panic of t.Setenv.
func isParallel(t *testing.T) (parallel bool) {
	defer func() { parallel = recover() != nil }()
	t.Setenv("TEST_IN_FAKE_TIME", "1")
	return false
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
