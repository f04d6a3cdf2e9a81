// Package alarm lets an idle sidecar sleep: many deadlines share one timer, and periodic jobs
// share their wake-ups.
package alarm

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Never is the deadline of something that has none.
const Never int64 = math.MaxInt64

// Alarm wakes one goroutine at the earliest of many deadlines, which are milliseconds on the
// alarm's clock. It does not store them: after Wait the goroutine looks at all, and calls Advance
// with the earliest one that is left. So a deadline costs one atomic load unless it is the earliest,
// and removing one costs nothing.
//
// Whoever sets a deadline stores it first and then calls Advance. Either the goroutine that is
// looking finds it then, or Advance sets the timer.
type Alarm struct {
	start time.Time
	at    atomic.Int64 // when the timer expires; Never if it is not set

	mu    sync.Mutex // guards timer, due, and the writing of at
	timer *time.Timer
	due   int64 // at, or the time when that was set if it was past

	late int64 // see Late
}

// New returns an alarm that is not set. Its clock begins at zero.
func New() *Alarm {
	a := &Alarm{start: time.Now(), timer: time.NewTimer(math.MaxInt64)}
	a.timer.Stop()
	a.at.Store(Never)
	return a
}

// Now returns the time on the alarm's clock, which is monotonic.
func (a *Alarm) Now() int64 { return time.Since(a.start).Milliseconds() }

// IsSet reports whether there is a deadline.
func (a *Alarm) IsSet() bool { return a.at.Load() != Never }

// Advance makes Wait return at the given time at the latest. Any goroutine may call it.
func (a *Alarm) Advance(to int64) {
	if to < a.at.Load() {
		a.set(to)
	}
}

func (a *Alarm) set(to int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if to < a.at.Load() {
		a.at.Store(to)
		a.due = max(to, a.Now())
		// Go 1.26 can miss a Reset that moves a running timer to an earlier time, if another processor
		// is sorting the timers just then. Stop marks the timer first, so that it is not skipped.
		a.timer.Stop()
		a.timer.Reset(time.Duration(min(to, longest))*time.Millisecond - time.Since(a.start))
	}
}

// longest is the latest time that a time.Duration can express.
const longest = int64(math.MaxInt64 / time.Millisecond)

// Wait blocks until the earliest deadline, and forgets all. It returns false when ctx is done.
func (a *Alarm) Wait(ctx context.Context) bool {
	select {
	case <-a.timer.C:
	case <-ctx.Done():
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.at.Store(Never)
	a.late = a.Now() - a.due
	return true
}

// Late returns by how much the last Wait has overslept, because the process had no CPU. Only the
// goroutine that waits may call it.
func (a *Alarm) Late() int64 { return a.late }
