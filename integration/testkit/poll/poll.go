// Package poll waits for conditions in tests.
package poll

import "time"

// Timeout is the time after which a test gives up. It only ends tests that would hang, and
// is long enough for a busy machine.
const Timeout = time.Minute

// T is the part of testing.TB that reports a failure.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Until waits until holds returns true, and fails the test after Timeout.
func Until(t T, what string, holds func() bool) {
	t.Helper()
	if !Within(Timeout, holds) {
		t.Fatalf("not within %v: %s", Timeout, what)
	}
}

// Slowly is Until for a long wait whose condition is expensive, such as a request to another
// process. The pause between calls grows to 200 ms, so the condition must last once it holds.
func Slowly(t T, what string, holds func() bool) {
	t.Helper()
	if !within(Timeout, 200*time.Millisecond, holds) {
		t.Fatalf("not within %v: %s", Timeout, what)
	}
}

// UntilNil waits until try returns nil, and fails the test with the last error after Timeout.
func UntilNil(t T, try func() error) {
	t.Helper()
	var err error
	if !Within(Timeout, func() bool { err = try(); return err == nil }) {
		t.Fatalf("not within %v: %v", Timeout, err)
	}
}

// Within reports whether holds returns true before limit has passed. The pause between calls
// grows from 1 ms to 10 ms, so that a long wait costs little CPU time.
func Within(limit time.Duration, holds func() bool) bool {
	return within(limit, 10*time.Millisecond, holds)
}

func within(limit, longestPause time.Duration, holds func() bool) bool {
	for start := time.Now(); ; {
		waited := time.Since(start) // read first: a process that was paused gets another try
		if holds() {
			return true
		}
		if waited >= limit {
			return false
		}
		time.Sleep(min(time.Millisecond+waited/20, longestPause))
	}
}
