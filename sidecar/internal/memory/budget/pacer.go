package budget

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Pacer limits the downloads that run at a time on one multiplexed connection. A slow link is full with a few
// of them, and further ones would only hold memory for longer.
//
// It is a rule for crowds. While requests take at most half of the memory, no request waits. Above that,
// none waits for over a second if all that wait would fit.
//
// A request does not show whether it is a download or a long poll, nor a connection how fast it is. So the
// limit begins small, and doubles for as long as the responses do not pile up, like TCP's slow start.
//
// Requests start in the order of their arrival. Three lanes let some start beyond the limit:
//   - The main lane has one place for the oldest request, so responses that never end cannot block the queue.
//   - One express lane serves important requests, so that a script does not wait for all the photos of its page.
//   - Another one serves latecomers, such as a click while the page loads.
//
// Any goroutine may use a Pacer.
type Pacer struct {
	budget  *Budget
	stalled func() int

	// mu guards the fields below. It is taken before queue.mu and pacers.mu. Times are on the budget's clock.
	mu      sync.Mutex
	queue   []Download // The queue begins with the oldest request.
	running int        // running counts the requests that have started and not ended.

	main, important, late lane
	// The request that started last in the main lane arrived at this time.
	arrivedAt int64

	// window is the number of concurrent requests that the client has earned by keeping up. credit is the time for
	// which it has kept up, less the time for which it has not, as of sampledAt.
	window            int
	credit, sampledAt int64
}

// Download is a request that waits for its Pacer.
type Download struct {
	// Conn is the request's stream, which has been opened and not started.
	Conn Conn
	// Size is the number of bytes that the request holds besides the input of Conn.
	Size int64
	// Important lets it pass the requests that have arrived together with it.
	Important bool
	// Refuse is called in a new task if the request will never start, because its client has cancelled it or
	// too many wait. It has to close Conn, and must not call Leave.
	Refuse func()

	// since is the start of the wait, on the budget's clock.
	since int64
}

// pacers holds the pacers of a budget that have waiting requests.
type pacers struct {
	// These count the waiting requests and their bytes.
	waiting, size atomic.Int64

	readAhead readAhead

	// mu guards set.
	mu  sync.Mutex
	set map[*Pacer]struct{}
}

const (
	// paceInterval is the time for which a client has to keep up before its window doubles. Most apps answer
	// sooner, so a slow link shows before that.
	paceInterval = 160 * time.Millisecond
	// patience is the time after which a request starts if all that wait would fit. A sudden crowd shows before
	// that. It leaves time for the next sweep within a second.
	patience = 950 * time.Millisecond
	// burstTime is the time within which requests count as sent together.
	burstTime = 250 * time.Millisecond
	// windowLifetime is the time after the last start at which a connection without requests loses its window.
	windowLifetime = 2 * time.Second
)

// NewPacer returns the pacer of a connection. stalled returns the number of responses that wait for its
// socket. Sweep calls it, so it must not block.
func (b *Budget) NewPacer(stalled func() int) *Pacer {
	return &Pacer{budget: b, stalled: stalled}
}

// Join counts the request on c until Leave, and lets the caller start it. It reports false if the request has to Wait.
func (p *Pacer) Join(c Conn) bool {
	now := p.budget.alarm.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 || !p.hasRoom(now, 0) {
		return false
	}
	if p.running == 0 && now-p.main.startedAt > millis(windowLifetime) {
		p.window, p.credit = 0, 0
	}
	p.arrivedAt = now
	p.enter(c, &p.main, 1, now)
	return true
}

// Wait takes over a request that could not Join, and starts it in its turn, as a member of p. It refuses
// the request if too many wait already.
func (p *Pacer) Wait(d Download) {
	b := p.budget
	if !b.usage().hasRoomToWait(b.pacers.size.Load()) {
		b.host.Go(d.Refuse)
		return
	}
	d.Size += b.host.CompactInput(d.Conn)
	d.since = b.alarm.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		p.sampledAt = d.since
		b.pacers.add(p)
	}
	p.queue = append(p.queue, d)
	b.pacers.waiting.Add(1)
	b.pacers.size.Add(d.Size)
	b.sweepSoon(d.since)
	p.admit()
}

// BeginDownload notes that the request on c has got a response that may fill the link.
func (p *Pacer) BeginDownload(c Conn) {
	t := p.budget.host.Ticket(c)
	p.mu.Lock()
	defer p.mu.Unlock()
	t.downloading = true
	p.budget.pacers.readAhead.forget(t)
}

// Leave ends the request on c.
func (p *Pacer) Leave(c Conn) {
	t := p.budget.host.Ticket(c)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
	t.downloading = false
	p.budget.pacers.readAhead.forget(t)
	p.main.remove(t)
	p.important.remove(t)
	p.late.remove(t)
	p.admit()
}

// hasRoom reports whether a request that has waited so long may start. The caller holds mu.
func (p *Pacer) hasRoom(now, waited int64) bool {
	b := p.budget
	u := b.usage()
	// In a filling container, a request had better wait here: it takes less memory than after routing, and has no timeout.
	if p.running < p.window && !u.containerIsFilledTo(75) || p.main.hasRoom(1, now, b.maxWait.Load()) {
		return true
	}
	if u.containerIsFilledTo(50) {
		return false
	}
	demand := u.demand(p.running, b.pacers.readAhead.expected(now))
	return u.isPlentiful(demand) || p.running < u.downloads() || waited >= millis(patience) && u.fitsAll(demand, b.pacers.waiting.Load())
}

// admit starts the requests whose turn it is. The caller holds mu.
func (p *Pacer) admit() {
	if len(p.queue) == 0 {
		return
	}
	now := p.budget.alarm.Now()
	for len(p.queue) > 0 && p.hasRoom(now, now-p.queue[0].since) {
		d := p.queue[0]
		if d.Conn.Lost() {
			p.refuse(0)
			continue
		}
		p.arrivedAt = d.since
		p.enter(d.Conn, &p.main, 1, now)
		p.start(0)
	}
	p.admitExpress(&p.important, p.oldestImportant, now)
	p.admitExpress(&p.late, p.newestLatecomer, now)
}

// admitExpress fills an express lane with the requests that next picks from the queue. The caller holds mu.
func (p *Pacer) admitExpress(l *lane, next func() int, now int64) {
	places := p.budget.usage().downloads() + 1
	for len(p.queue) > 0 && l.hasRoom(places, now, p.budget.maxWait.Load()) {
		i := next()
		if i < 0 {
			return
		}
		p.enter(p.queue[i].Conn, l, places, now)
		p.start(i)
	}
}

// oldestImportant returns an index in the queue, or -1. The caller holds mu.
func (p *Pacer) oldestImportant() int {
	return slices.IndexFunc(p.queue, func(d Download) bool { return d.Important && !d.Conn.Lost() })
}

// newestLatecomer returns an index in the queue, or -1. The caller holds mu.
func (p *Pacer) newestLatecomer() int {
	last := len(p.queue) - 1
	if d := p.queue[last]; d.since-p.arrivedAt > millis(burstTime) && !d.Conn.Lost() {
		return last
	}
	return -1
}

// sweep adapts the window, and ends the waits that need not or must not go on. It refuses at most so many
// requests, and returns how many more it could have refused.
func (p *Pacer) sweep(now int64, refusals int) int {
	b := p.budget
	u := b.usage()
	keepsUp := p.stalled() < u.downloads()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.adapt(keepsUp, now)
	slow := p.credit <= -millis(paceInterval)
	for i := len(p.queue) - 1; i >= 0 && refusals > 0; i-- {
		if d := p.queue[i]; d.Conn.Lost() || slow && !d.Important && u.isCrowded(b.pacers.size.Load()) {
			p.refuse(i)
			refusals--
		}
	}
	p.admit()
	return refusals
}

// adapt doubles the window of a client that mostly keeps up, and takes it from one that mostly does not.
// The caller holds mu.
func (p *Pacer) adapt(keepsUp bool, now int64) {
	interval := millis(paceInterval)
	elapsed := min(max(0, now-p.sampledAt), interval/2) // one sample after a pause decides nothing
	if p.sampledAt = now; keepsUp {
		p.credit += elapsed
	} else {
		p.credit -= elapsed
	}
	switch {
	case p.credit >= interval:
		p.window, p.credit = 2*p.running, 0
	case p.credit <= -interval:
		p.window, p.credit = 0, -interval
	}
}

// enter counts a request that is about to start in a lane with so many places. The caller holds mu.
func (p *Pacer) enter(c Conn, l *lane, places int, now int64) {
	t := p.budget.host.Ticket(c)
	p.running++
	l.add(t, places, now)
	p.budget.pacers.readAhead.expect(t, now)
}

// start serves a request of the queue. The caller holds mu.
func (p *Pacer) start(i int) {
	p.budget.Start(p.queue[i].Conn)
	p.remove(i)
}

// refuse ends a request of the queue. The caller holds mu.
func (p *Pacer) refuse(i int) {
	p.budget.host.Go(p.queue[i].Refuse)
	p.remove(i)
}

func (p *Pacer) remove(i int) {
	ps := &p.budget.pacers
	ps.waiting.Add(-1)
	ps.size.Add(-p.queue[i].Size)
	if p.queue = slices.Delete(p.queue, i, i+1); len(p.queue) == 0 {
		p.queue = nil
		ps.remove(p)
	}
}

func (ps *pacers) add(p *Pacer) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.set == nil {
		ps.set = make(map[*Pacer]struct{})
	}
	ps.set[p] = struct{}{}
}

func (ps *pacers) remove(p *Pacer) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.set, p)
}

// sweep sweeps each pacer. The random order of the set spreads refusals over the slow clients.
func (ps *pacers) sweep(now int64) {
	ps.mu.Lock()
	all := slices.Collect(maps.Keys(ps.set))
	ps.mu.Unlock()
	refusals := maxRefusalsPerTick
	for _, p := range all {
		refusals = p.sweep(now, refusals)
	}
}
