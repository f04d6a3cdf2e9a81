// Package watchdog limits the time of the router's calls. Each call holds a one-shot ticket: either the
// calling task redeems it in time and continues the exchange, or the watchdog takes it and
// another task continues. Never both.
//
// A ticket occupies a slot until its call returns, also after the watchdog has taken
// the exchange. At most maxStuck tasks can be stuck like this; while they are, further
// calls get no ticket.
//
// Time in which the process is paused or throttled must not use up the limit. So the watchdog looks at a
// ticket repeatedly, and takes it only after all these looks.
package watchdog

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"outrider/sidecar/internal/base/alarm"
	"outrider/sidecar/internal/host/procs"
)

// Watchdog watches calls, each of which works on an exchange of type X. Any goroutine may use it.
type Watchdog[X any] struct {
	slots  []slot[X]
	blocks atomic.Int32 // of slots in use; grows with the number of simultaneous calls
	stuck  atomic.Int32 // calls whose exchange was taken and that have not returned
	serial atomic.Uint32
	alarm  *alarm.Alarm
}

type slot[X any] struct {
	state atomic.Uint64 // one of the states below; while a ticket is out, it includes the deadline
	x     *X            // owned by the task that has set state to slotOwned

	// The watchdog may overwrite these just after another ticket was issued. It then looks at that one early.
	looksLeft, nextLook, lookEvery atomic.Int64 // a number; milliseconds

	_ [24]byte // one cache line per slot
}

// The states of a slot. While a ticket is out, the state holds slotOut and, in the bits
// above it, the deadline in milliseconds.
const (
	slotFree  = iota
	slotOwned // being filled or taken
	slotTaken // the watchdog has taken the exchange, and the call has not returned
	slotOut

	slotBits = 2

	blockSize  = 64
	maxSlots   = 64 * blockSize
	maxStuck   = 64
	leastLooks = 16

	// Only the alarm makes Go preempt a call that keeps the only processor. So other requests wait for at most
	// this many milliseconds, however long the limit is.
	longestInterval = 220
)

// Ticket is the right of a call to continue its exchange. The zero value is no ticket.
type Ticket[X any] struct {
	slot  *slot[X]
	state uint64
}

// Exists reports whether t was issued.
func (t Ticket[X]) Exists() bool { return t.slot != nil }

// New returns a watchdog, which takes no ticket before Run.
func New[X any]() *Watchdog[X] {
	w := &Watchdog[X]{slots: make([]slot[X], maxSlots), alarm: alarm.New()}
	w.blocks.Store(1)
	return w
}

// Issue returns a ticket for x that is valid for the given time. It reports false if too many
// calls are stuck.
func (w *Watchdog[X]) Issue(x *X, limit time.Duration) (Ticket[X], bool) {
	if w.stuck.Load() >= maxStuck {
		return Ticket[X]{}, false
	}
	s := w.reserve()
	if s == nil {
		return Ticket[X]{}, false
	}
	s.x = x
	deadline := w.alarm.Now() + limit.Milliseconds() + 1 // Now has dropped a part of a millisecond
	looks := max(limit.Milliseconds()/longestInterval, leastLooks)
	every := limit.Milliseconds() / looks
	first := deadline - every*(looks-1)
	s.looksLeft.Store(looks)
	s.lookEvery.Store(every)
	s.nextLook.Store(first)
	t := Ticket[X]{s, uint64(deadline)<<slotBits | slotOut}
	s.state.Store(t.state)
	asleep := !w.alarm.IsSet()
	w.alarm.Advance(first)
	if asleep {
		procs.WakeMonitor() // it has to learn of the alarm
	}
	return t, true
}

// reserve returns a free slot, or nil if there is none. It uses another block of slots when
// all others are full.
func (w *Watchdog[X]) reserve() *slot[X] {
	serial := w.serial.Add(1)
	for block := int32(0); block*blockSize < maxSlots; block++ {
		if blocks := w.blocks.Load(); block >= blocks {
			w.blocks.CompareAndSwap(blocks, block+1)
		}
		slots := w.slots[block*blockSize:][:blockSize]
		for i := range uint32(blockSize) {
			s := &slots[(serial+i)%blockSize]
			if s.state.Load() == slotFree && s.state.CompareAndSwap(slotFree, slotOwned) {
				return s
			}
		}
	}
	return nil
}

// Redeem returns the ticket, once. It reports false if the watchdog has taken it, and the
// exchange with it.
func (w *Watchdog[X]) Redeem(t Ticket[X]) bool {
	if t.slot.state.CompareAndSwap(t.state, slotFree) {
		return true
	}
	for !t.slot.state.CompareAndSwap(slotTaken, slotFree) {
		runtime.Gosched() // the watchdog is taking it right now
	}
	w.stuck.Add(-1)
	return false
}

// Run takes expired tickets until ctx is done, and passes their exchanges to resume, which must not block. It sleeps
// until the earliest look, also if that ticket has been redeemed: resetting the timer would cost more than many calls.
func (w *Watchdog[X]) Run(ctx context.Context, resume func(*X)) {
	for w.alarm.Wait(ctx) {
		w.alarm.Advance(w.takeOverdue(w.alarm.Now(), resume))
	}
}

// takeOverdue takes the expired tickets and passes their exchanges to resume. It
// returns the time of the next look at another one; alarm.Never if there are none.
func (w *Watchdog[X]) takeOverdue(now int64, resume func(*X)) (next int64) {
	next = alarm.Never
	for i := range w.blocks.Load() * blockSize {
		s := &w.slots[i]
		word := s.state.Load()
		if word < slotOut {
			continue
		}
		if due, expired := s.look(now, int64(word>>slotBits)); !expired {
			next = min(next, due)
			continue
		}
		if !s.state.CompareAndSwap(word, slotOwned) {
			continue
		}
		x := s.x
		s.x = nil
		w.stuck.Add(1)
		s.state.Store(slotTaken)
		resume(x)
	}
	return next
}

// look reports whether the ticket in a slot has expired. If not, it returns the time of the next look.
func (s *slot[X]) look(now, deadline int64) (next int64, expired bool) {
	due, every := s.nextLook.Load(), s.lookEvery.Load()
	if due > now {
		return due, false
	}
	if s.looksLeft.Add(-1) <= 0 {
		return deadline, deadline <= now
	}
	next = now + every
	s.nextLook.Store(next)
	return next, false
}
