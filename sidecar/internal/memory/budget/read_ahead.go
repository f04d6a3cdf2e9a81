package budget

import (
	"sync"
	"sync/atomic"
	"time"
)

// readAhead predicts the memory for data that backends send without waiting for the client. It is expected of
// each paced request until its download begins, because visitors who arrive together would otherwise all find
// the same memory free. A request without a download after one or two periods is taken for a long poll.
type readAhead struct {
	// each is the number of bytes for one download, once a download has had such a backend.
	each atomic.Int64
	// possible is the number of bytes for one counted request. While it is 0, none is counted.
	possible atomic.Int64

	// mu guards the counts of the requests that have started in the latest period, and in the one before.
	mu               sync.Mutex
	period           int32
	latest, previous int64
}

const readAheadPeriod = time.Second

// ExpectReadAhead tells all pacers that a download may hold so many more bytes, which its backend sends
// without waiting for the client. They decide before routing, so from now on they assume that of every download.
func (b *Budget) ExpectReadAhead(bytes int64) {
	b.AllowForReadAhead(bytes)
	b.pacers.readAhead.each.Store(bytes)
}

// AllowForReadAhead prepares the pacers for a first burst to such a backend, which they would otherwise start
// whole. They assume the bytes of a request only until Pacer.ExcludeReadAhead.
func (b *Budget) AllowForReadAhead(bytes int64) { b.pacers.readAhead.possible.Store(bytes) }

// ExcludeReadAhead notes that the request on c has been routed to a backend that sends nothing ahead.
func (p *Pacer) ExcludeReadAhead(c Conn) {
	r := &p.budget.pacers.readAhead
	if r.possible.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r.forget(p.budget.host.Ticket(c))
	p.admit()
}

// expect counts a request that starts.
func (r *readAhead) expect(t *Ticket, now int64) {
	if r.possible.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	r.latest++
	t.period = r.period
}

// forget ends the count of a request, if it is still counted.
func (r *readAhead) forget(t *Ticket) {
	if t.period == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch t.period {
	case r.period:
		r.latest--
	case r.period - 1:
		r.previous--
	}
	t.period = 0
}

// expected returns the bytes that the counted requests may still get.
func (r *readAhead) expected(now int64) int64 {
	each := r.possible.Load()
	if each == 0 {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	return (r.latest + r.previous) * each
}

// advance moves to the period of now. The first one has the number 1. The caller holds mu.
func (r *readAhead) advance(now int64) {
	switch period := int32(now/millis(readAheadPeriod)) + 1; {
	case period == r.period+1:
		r.period, r.latest, r.previous = period, 0, r.latest
	case period > r.period:
		r.period, r.latest, r.previous = period, 0, 0
	}
}
