package budget

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Bulkhead holds requests that stall together, such as those of one cluster. When the memory limit
// is reached, a bulkhead that holds little is served from a reserve. The requests of one that holds much wait
// without a goroutine, and delay no other bulkhead.
//
// The zero value is ready for use with one Budget. Any goroutine may use it.
type Bulkhead struct {
	running, waiting atomic.Int64

	// joined is set if Join has started a request since startedAt. That spares Join a look at the clock.
	joined atomic.Bool

	// waitsSince is the Unix time in milliseconds at which the queue was last empty.
	waitsSince atomic.Int64

	// bulkheads.mu guards these. The queue begins with the oldest request, and startedAt is the time
	// at which a request last started, on the budget's clock.
	queue     []Waiter
	startedAt int64
}

// Waiter is a request that waits for its bulkhead.
type Waiter struct {
	// Conn is the client's connection.
	Conn Conn
	// Size is the number of bytes that the request holds besides the input of Conn.
	Size int64
	// Deposit is reserved when the request continues, as with Join.
	Deposit int64
	// Refusable says that no data is lost unnoticed if the request is refused before its time is up.
	Refusable bool
	// Grows says that its body keeps arriving in memory while it waits.
	Grows bool
	// HasBystanders says that other bulkheads are in use, whose requests it could delay.
	HasBystanders bool
	// Resume continues the request in a new task, in place of its handler. It reports whether that task
	// still owns the connection, for the next request.
	Resume func() bool

	// since is the start of the wait, on the budget's clock.
	since int64
}

// bulkheads holds the bulkheads of a budget that have waiting requests.
type bulkheads struct {
	// These count the waiting requests and their bytes.
	waiting, size atomic.Int64
	// members counts the running requests of all bulkheads.
	members atomic.Int64
	// ranOutAt is the time of the last NoteOutOfMemory, on the budget's clock.
	ranOutAt atomic.Int64

	// mu guards list. It is taken before queue.mu.
	mu   sync.Mutex
	list []*Bulkhead
}

// Join adds the request of the calling handler to h, until Leave. It reports false if the request has to Wait.
// Otherwise it reserves deposit bytes for the buffers that the request is about to borrow, so that a burst
// cannot overrun the reserve. The caller returns them with Budget.Release.
func (h *Bulkhead) Join(b *Budget, deposit int64) bool {
	if h.waiting.Load() > 0 || !b.usage().withoutCaller().admitsToBulkhead(h.running.Load()) {
		return false
	}
	h.running.Add(1)
	b.bulkheads.members.Add(1)
	if !h.joined.Load() {
		h.joined.Store(true)
	}
	b.Charge(deposit)
	return true
}

// Wait takes over a request that could not Join, whose handler has to return at once. The request resumes as a
// member of h when there is memory for it, or else with Ticket.TimedOut set.
func (h *Bulkhead) Wait(b *Budget, w Waiter) {
	all, now := &b.bulkheads, b.alarm.Now()
	w.Size += b.host.CompactInput(w.Conn)
	w.since = now - int64(b.host.Ticket(w.Conn).Waited)

	all.mu.Lock()
	if len(h.queue) == 0 {
		all.list = append(all.list, h)
		h.waitsSince.Store(time.Now().UnixMilli())
	}
	if h.joined.Swap(false) {
		h.startedAt = now
	}
	h.queue = append(h.queue, w)
	h.waiting.Add(1)
	all.waiting.Add(1)
	all.size.Add(w.Size)
	all.mu.Unlock()

	b.sweepSoon(now)
	b.admitBulkheads() // the last running handler may have returned meanwhile
}

// Leave ends a request of h.
func (h *Bulkhead) Leave(b *Budget) {
	h.running.Add(-1)
	b.bulkheads.members.Add(-1)
}

// Waiting returns the number of requests that wait for memory. If there are any, some have been waiting
// ever since the returned time.
func (h *Bulkhead) Waiting() (requests int, since time.Time) {
	return int(h.waiting.Load()), time.UnixMilli(h.waitsSince.Load())
}

// admitBulkheads gives free memory to waiting requests, first to the bulkhead that runs the fewest.
func (b *Budget) admitBulkheads() {
	all := &b.bulkheads
	if all.waiting.Load() == 0 {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	for len(all.list) > 0 {
		h := slices.MinFunc(all.list, func(h, other *Bulkhead) int { return int(h.running.Load() - other.running.Load()) })
		if !b.usage().admitsToBulkhead(h.running.Load()) {
			return
		}
		w := h.queue[0]
		h.queue[0] = Waiter{}
		if h.queue = h.queue[1:]; len(h.queue) == 0 {
			all.forgetEmpty()
		}
		h.startedAt = b.alarm.Now()
		b.resume(h, w)
	}
}

// refuseOverdue resumes the requests that may wait no longer, so that their handlers reject them.
func (b *Budget) refuseOverdue(now int64) {
	all := &b.bulkheads
	all.mu.Lock()
	defer all.mu.Unlock()
	u, refusals := b.usage(), 0
	for _, h := range all.list {
		s, ahead := b.stallOf(h, now), int64(0)
		h.queue = slices.DeleteFunc(h.queue, func(w Waiter) bool {
			waited := now - w.since
			overdue := waited >= s.maxWait || s.givesWay(waited, ahead, w.HasBystanders) && u.refusesEarly(&w, all.size.Load()+b.pacers.size.Load())
			if !overdue || refusals == maxRefusalsPerTick {
				ahead++
				return false
			}
			refusals++
			b.host.Ticket(w.Conn).TimedOut = true
			b.resume(h, w)
			return true
		})
	}
	all.forgetEmpty()
}

// forgetEmpty removes the bulkheads without waiting requests. The caller holds mu.
func (all *bulkheads) forgetEmpty() {
	all.list = slices.DeleteFunc(all.list, func(h *Bulkhead) bool {
		if len(h.queue) == 0 {
			h.queue = nil
		}
		return h.queue == nil
	})
}

// resume continues a request that was taken from the queue of h.
func (b *Budget) resume(h *Bulkhead, w Waiter) {
	h.running.Add(1)
	h.waiting.Add(-1)
	b.active.Add(1)
	b.bulkheads.members.Add(1)
	b.Charge(w.Deposit)
	b.bulkheads.size.Add(-w.Size)
	b.host.Go(func() {
		owned := w.Resume()
		b.Done()
		if owned {
			b.host.ServeNext(w.Conn)
		}
	})
	b.bulkheads.waiting.Add(-1) // only now, so that the request always counts either as waiting or as a task
}
