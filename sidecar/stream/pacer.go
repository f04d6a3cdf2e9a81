package stream

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Pacer limits the downloads that run at a time on one multiplexed connection, unless memory is plentiful.
// A slow link is full with a few of them, and further ones would only hold memory for longer.
//
// A request does not show whether it is a download or a long poll, nor a connection how fast it is. So the
// limit begins small, and doubles for as long as the responses do not pile up, like TCP's slow start.
//
// Requests start in the order of their arrival, with two additions:
//   - An express lane with one more place serves important requests and latecomers, so that a click does not wait
//     for all the photos of a page.
//   - When the request that started last ends, or has run for the loop's longest wait, the next one starts. So
//     responses that never end cannot block the queue.
//
// Any goroutine may use a Pacer.
type Pacer struct {
	admission *admission
	stalled   func() int

	// mu guards the fields below. It is taken before admission.mu and pacers.mu. Times are on the loop's clock.
	mu      sync.Mutex
	queue   []Download // The queue begins with the oldest request.
	running int        // running counts the requests outside the express lane.
	express []*Conn    // These requests run in the express lane.

	// These describe the request that started last outside the express lane. latest is nil once it has ended.
	latest               *Conn
	arrivedAt, startedAt int64

	// The client has earned a window of so many requests by keeping up. Its credit is the time for which it
	// has kept up, less the time for which it has not, as of sampledAt.
	window            int
	credit, sampledAt int64
}

// Download is a request that waits for its Pacer.
type Download struct {
	// Conn is the request's stream, which has been opened and not started.
	Conn *Conn
	// Size is the number of bytes that the request holds besides the input of Conn.
	Size int64
	// Important lets it pass the requests that have arrived together with it.
	Important bool
	// Refuse is called in a new task if the request will never start, because its client has cancelled it or
	// too many wait. It has to close Conn, and must not call Leave.
	Refuse func()

	// since is the start of the wait, on the loop's clock.
	since int64
}

// pacers holds the pacers of a loop that have waiting requests.
type pacers struct {
	// These count the waiting requests and their bytes.
	waiting, size atomic.Int64
	// readAhead is the argument of ExpectReadAhead.
	readAhead atomic.Int64

	// mu guards set.
	mu  sync.Mutex
	set map[*Pacer]struct{}
}

const (
	// paceInterval is the time for which a client has to keep up before its window doubles. Most apps answer
	// sooner, so a slow link shows before that.
	paceInterval = 160 * time.Millisecond
	// burstTime is the time within which requests count as sent together.
	burstTime = 250 * time.Millisecond
	// windowLifetime is the time after the last start at which a connection without requests loses its window.
	windowLifetime = 2 * time.Second
)

// NewPacer returns the pacer of a connection. stalled returns the number of responses that wait for its
// socket. The loop calls it, so it must not block.
func (l *Loop) NewPacer(stalled func() int) *Pacer {
	return &Pacer{admission: &l.admission, stalled: stalled}
}

// ExpectReadAhead tells all pacers that a download may hold so many more bytes, which its backend sends
// without waiting for the client. They decide before routing, so from now on they assume that of every download.
func (l *Loop) ExpectReadAhead(bytes int64) { l.admission.pacers.readAhead.Store(bytes) }

// Join counts the request on c until Leave, and lets the caller start it. It reports false if the request has to Wait.
func (p *Pacer) Join(c *Conn) bool {
	now := c.loop.alarm.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 || !p.hasRoom() {
		return false
	}
	if p.running == 0 && now-p.startedAt > millis(windowLifetime) {
		p.window, p.credit = 0, 0
	}
	p.running++
	p.latest, p.arrivedAt, p.startedAt = c, now, now
	return true
}

// Wait takes over a request that could not Join, and starts it in its turn, as a member of p. It refuses
// the request if too many wait already.
func (p *Pacer) Wait(d Download) {
	a := p.admission
	if !a.usage().hasRoomToWait(a.pacers.size.Load()) {
		a.loop.Go(d.Refuse)
		return
	}
	d.Size += d.Conn.compactInput()
	d.since = a.loop.alarm.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		p.sampledAt = d.since
		a.pacers.add(p)
	}
	p.queue = append(p.queue, d)
	a.pacers.waiting.Add(1)
	a.pacers.size.Add(d.Size)
	a.loop.alarm.Advance(nextTick(d.since))
	p.admit()
}

// Leave ends the request on c.
func (p *Pacer) Leave(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.express, c); i >= 0 {
		p.express = slices.Delete(p.express, i, i+1)
	} else {
		p.running--
	}
	if p.latest == c {
		p.latest = nil
	}
	p.admit()
}

// hasRoom reports whether the oldest request may start. The caller holds mu.
func (p *Pacer) hasRoom() bool {
	if p.latest == nil || p.running < p.window {
		return true
	}
	u := p.admission.usage()
	return u.isPlentiful(p.running) || p.running < u.downloads() // those that have just joined take no memory yet
}

// admit starts the requests whose turn it is. The caller holds mu.
func (p *Pacer) admit() {
	for len(p.queue) > 0 && p.hasRoom() {
		d := p.queue[0]
		if d.Conn.Lost() {
			p.refuse(0)
			continue
		}
		p.running++
		p.latest, p.arrivedAt, p.startedAt = d.Conn, d.since, d.Conn.loop.alarm.Now()
		p.start(0)
	}
	for len(p.queue) > 0 && len(p.express) <= p.admission.usage().downloads() {
		i := p.nextExpress()
		if i < 0 {
			return
		}
		p.express = append(p.express, p.queue[i].Conn)
		p.start(i)
	}
}

// nextExpress returns the index of the oldest important request, or else that of the newest latecomer;
// -1 if there is neither. The caller holds mu.
func (p *Pacer) nextExpress() int {
	if i := slices.IndexFunc(p.queue, func(d Download) bool { return d.Important && !d.Conn.Lost() }); i >= 0 {
		return i
	}
	last := len(p.queue) - 1
	if d := p.queue[last]; d.since-p.arrivedAt > millis(burstTime) && !d.Conn.Lost() {
		return last
	}
	return -1
}

// sweep adapts the window, and ends the waits that need not or must not go on. It refuses at most so many
// requests, and returns how many more it could have refused.
func (p *Pacer) sweep(now int64, refusals int) int {
	a := p.admission
	u := a.usage()
	keepsUp := p.stalled() < u.downloads()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.adapt(keepsUp, now)
	if now-p.startedAt >= a.maxWait.Load() {
		p.latest = nil
	}
	slow := p.credit <= -millis(paceInterval)
	for i := len(p.queue) - 1; i >= 0 && refusals > 0; i-- {
		if d := p.queue[i]; d.Conn.Lost() || slow && !d.Important && u.isCrowded(a.pacers.size.Load()) {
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

// start serves a request of the queue. The caller holds mu.
func (p *Pacer) start(i int) {
	p.admission.start(p.queue[i].Conn)
	p.remove(i)
}

// refuse ends a request of the queue. The caller holds mu.
func (p *Pacer) refuse(i int) {
	p.admission.loop.Go(p.queue[i].Refuse)
	p.remove(i)
}

func (p *Pacer) remove(i int) {
	ps := &p.admission.pacers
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
	refusals := maxTimeoutsPerTick
	for _, p := range all {
		refusals = p.sweep(now, refusals)
	}
}
