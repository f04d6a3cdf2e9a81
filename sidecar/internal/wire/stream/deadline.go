package stream

import (
	"sync/atomic"
	"time"
)

// Tick is the resolution of deadlines: a wait may last this much longer than its limit. Waits that
// end within one Tick share a wake-up.
const Tick = 20 * time.Millisecond

const tickMillis = int64(Tick / time.Millisecond)

// deadline returns the time on the loop's clock at which a wait of limit milliseconds that
// begins now is over.
func (c *Conn) deadline(limit int64) int64 { return nextTick(c.loop.alarm.Now() + limit) }

// nextTick returns the first multiple of Tick after a time.
func nextTick(after int64) int64 { return after - after%tickMillis + tickMillis }

// setDeadline stores the deadline of a wait where the sweep finds it.
func (c *Conn) setDeadline(field *atomic.Int64, by int64) {
	field.Store(by)
	c.loop.alarm.Advance(by)
}

// interrupted returns ErrStopped or ErrTimeout if that should end a wait with this
// deadline, and nil otherwise. A deadline has passed when a sweep has seen so: the sweep follows
// at once, and asking the clock would cost every wait more.
func (c *Conn) interrupted(by int64) error {
	switch {
	case c.halted():
		return ErrStopped
	case c.loop.sweptAt.Load() >= by:
		return ErrTimeout
	}
	return nil
}

// A sweep looks at sweepBatch connections while it holds the lock. It pauses for one Tick per
// batch, and for maxSweepPause at most, so with very many connections a wait may last some ticks longer.
const (
	sweepBatch    = 1024
	maxSweepPause = 4
)

// sweep ends the waits whose deadline has passed at now, and returns the time of the next sweep;
// alarm.Never if nothing has a deadline.
//
// It goes from the end of the list to the beginning, because remove fills a gap with the
// last connection: that one is checked twice rather than never.
func (l *Loop) sweep(now int64) int64 {
	l.sweptAt.Store(now)
	next := l.budget.Sweep(now)
	if l.budget.Waiting() > 0 {
		l.guard.ReadSoon() // nothing announces that the container has room again
	}
	open := l.listed()
	for end := open; end > 0; {
		l.mu.Lock()
		end = min(end, len(l.conns))
		from := max(0, end-sweepBatch)
		for _, c := range l.conns[from:end] {
			next = min(next, c.sweep(now))
		}
		l.mu.Unlock()
		end = from
	}
	pause := min(max(int64(open/sweepBatch), 1), maxSweepPause)
	return max(next, nextTick(now)+(pause-1)*tickMillis)
}

// sweep wakes the waits of one connection whose deadline has passed, and returns its earliest
// deadline. That includes one that has passed, since a wait that is only beginning misses the wake-up.
func (c *Conn) sweep(now int64) int64 {
	next := min(c.watch.sweep(c, now), c.sweepKeepAlive(now), c.sweepPeer(now))
	if by := c.readBy.Load(); by != 0 {
		if next = min(next, by); now >= by {
			c.transport.wakeRead()
		}
	}
	if by := c.writeBy.Load(); by != 0 {
		if next = min(next, by); now >= by {
			c.transport.wakeWrite()
		}
	}
	return next
}
