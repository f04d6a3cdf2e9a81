package budget

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Party is a bulkhead for requests that stall together, such as those of one cluster. When the memory limit
// is reached, a party that holds little is served from a reserve. The requests of one that holds much wait
// without a goroutine, and delay no other party.
//
// The zero value is ready for use with one Budget. Any goroutine may use it.
type Party struct {
	running, waiting atomic.Int64

	// joined is set if Join has started a request since startedAt. That spares Join a look at the clock.
	joined atomic.Bool

	// waitsSince is the Unix time in milliseconds at which the queue was last empty.
	waitsSince atomic.Int64

	// parties.mu guards these. The queue begins with the oldest request, and startedAt is the time
	// at which a request last started, on the budget's clock.
	queue     []Waiter
	startedAt int64
}

// Waiter is a request that waits for its party.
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
	// HasBystanders says that other parties are in use, whose requests it could delay.
	HasBystanders bool
	// Resume continues the request in a new task, in place of its handler. It reports whether that task
	// still owns the connection, for the next request.
	Resume func() bool

	// since is the start of the wait, on the budget's clock.
	since int64
}

// parties holds the parties of a budget that have waiting requests.
type parties struct {
	// These count the waiting requests and their bytes.
	waiting, size atomic.Int64
	// members counts the running requests of all parties.
	members atomic.Int64
	// ranOutAt is the time of the last NoteOutOfMemory, on the budget's clock.
	ranOutAt atomic.Int64

	// mu guards list. It is taken before queue.mu.
	mu   sync.Mutex
	list []*Party
}

// Join adds the request of the calling handler to p, until Leave. It reports false if the request has to Wait.
// Otherwise it reserves deposit bytes for the buffers that the request is about to borrow, so that a burst
// cannot overrun the reserve. The caller returns them with Budget.Release.
func (p *Party) Join(b *Budget, deposit int64) bool {
	if p.waiting.Load() > 0 || !b.usage().withoutCaller().admitsToParty(p.running.Load()) {
		return false
	}
	p.running.Add(1)
	b.parties.members.Add(1)
	if !p.joined.Load() {
		p.joined.Store(true)
	}
	b.Charge(deposit)
	return true
}

// Wait takes over a request that could not Join, whose handler has to return at once. The request resumes as a
// member of p when there is memory for it, or else with Ticket.TimedOut set.
func (p *Party) Wait(b *Budget, w Waiter) {
	ps, now := &b.parties, b.alarm.Now()
	w.Size += b.host.CompactInput(w.Conn)
	w.since = now - int64(b.host.Ticket(w.Conn).Waited)

	ps.mu.Lock()
	if len(p.queue) == 0 {
		ps.list = append(ps.list, p)
		p.waitsSince.Store(time.Now().UnixMilli())
	}
	if p.joined.Swap(false) {
		p.startedAt = now
	}
	p.queue = append(p.queue, w)
	p.waiting.Add(1)
	ps.waiting.Add(1)
	ps.size.Add(w.Size)
	ps.mu.Unlock()

	b.sweepSoon(now)
	b.admitParties() // the last running handler may have returned meanwhile
}

// Leave ends a request of p.
func (p *Party) Leave(b *Budget) {
	p.running.Add(-1)
	b.parties.members.Add(-1)
}

// Waiting returns the number of requests that wait for memory. If there are any, some have been waiting
// ever since the returned time.
func (p *Party) Waiting() (requests int, since time.Time) {
	return int(p.waiting.Load()), time.UnixMilli(p.waitsSince.Load())
}

// admitParties gives free memory to waiting requests, first to the party that runs the fewest.
func (b *Budget) admitParties() {
	ps := &b.parties
	if ps.waiting.Load() == 0 {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for len(ps.list) > 0 {
		p := slices.MinFunc(ps.list, func(p, q *Party) int { return int(p.running.Load() - q.running.Load()) })
		if !b.usage().admitsToParty(p.running.Load()) {
			return
		}
		w := p.queue[0]
		p.queue[0] = Waiter{}
		if p.queue = p.queue[1:]; len(p.queue) == 0 {
			ps.forgetEmpty()
		}
		p.startedAt = b.alarm.Now()
		b.resume(p, w)
	}
}

// refuseOverdue resumes the requests that may wait no longer, so that their handlers reject them.
func (b *Budget) refuseOverdue(now int64) {
	ps := &b.parties
	ps.mu.Lock()
	defer ps.mu.Unlock()
	u, refusals := b.usage(), 0
	for _, p := range ps.list {
		s, ahead := b.stallOf(p, now), int64(0)
		p.queue = slices.DeleteFunc(p.queue, func(w Waiter) bool {
			waited := now - w.since
			overdue := waited >= s.maxWait || s.givesWay(waited, ahead, w.HasBystanders) && u.refusesEarly(&w, ps.size.Load()+b.pacers.size.Load())
			if !overdue || refusals == maxRefusalsPerTick {
				ahead++
				return false
			}
			refusals++
			b.host.Ticket(w.Conn).TimedOut = true
			b.resume(p, w)
			return true
		})
	}
	ps.forgetEmpty()
}

// forgetEmpty removes the parties without waiting requests. The caller holds mu.
func (ps *parties) forgetEmpty() {
	ps.list = slices.DeleteFunc(ps.list, func(p *Party) bool {
		if len(p.queue) == 0 {
			p.queue = nil
		}
		return p.queue == nil
	})
}

// resume continues a request that was taken from the queue of p.
func (b *Budget) resume(p *Party, w Waiter) {
	p.running.Add(1)
	p.waiting.Add(-1)
	b.active.Add(1)
	b.parties.members.Add(1)
	b.Charge(w.Deposit)
	b.parties.size.Add(-w.Size)
	b.host.Go(func() {
		owned := w.Resume()
		b.Done()
		if owned {
			b.host.ServeNext(w.Conn)
		}
	})
	b.parties.waiting.Add(-1) // only now, so that the request always counts either as waiting or as a task
}
