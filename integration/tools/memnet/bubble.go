// Package memnet is TCP in memory, for tests in fake time. The clock of testing/synctest stands
// still while a goroutine waits for a real socket. With this network it advances, so a test
// can wait for a timeout of a minute, and check to the millisecond when it expired.
package memnet

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

var networks sync.Map //nolint:gochecknoglobals // by testing.TB, so that helpers need no further argument

// Test runs test in a synctest bubble with a network of its own, which Of returns. As in
// every bubble, test cannot call t.Run or t.Parallel: call those first.
func Test(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	if raceDetector {
		defer oneProcessor.acquire()()
	}
	synctest.Test(t, func(t *testing.T) {
		networks.Store(t, New())
		t.Cleanup(func() { networks.Delete(t) })
		test(t)
	})
}

// Of returns the network of a test that runs in Test. For any other test it returns nil, whose
// Listen and Dial use the operating system.
func Of(t testing.TB) *Network {
	found, _ := networks.Load(t)
	n, _ := found.(*Network)
	return n
}

// The race detector can crash if goroutines of one bubble run timers on several processors at
// once, because the Go runtime gives all of them the same race context.
var oneProcessor processorLimit //nolint:gochecknoglobals // GOMAXPROCS belongs to the process

// processorLimit keeps GOMAXPROCS at 1 while it has holders.
type processorLimit struct {
	mu      sync.Mutex // guards the fields below
	holders int
	before  int
}

func (l *processorLimit) acquire() (release func()) {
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
