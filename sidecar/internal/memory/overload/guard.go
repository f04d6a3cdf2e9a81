// Package overload keeps a crowd of clients from getting the container killed.
//
// A [Guard] reads how much memory the container really uses. As that fills, it takes these steps, one after the other:
//
//  1. It collects garbage earlier.
//  2. It refuses new long-lived connections.
//  3. It closes idle connections, and refuses new ones.
//  4. It lets requests wait for one another.
//  5. It resets the slowest clients.
//
// A burst could outrun a timer, so readings follow the work: each connection and each event is taken to be as large
// as it can get, and the memory is read again before those could have used it up. rule.go has the margins.
package overload

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Host is the server that a Guard protects. The Guard calls it from any goroutine. Only EvictIdle may block or call the Guard.
type Host interface {
	// Sockets returns the number of all open sockets, of those of clients, and of long-lived ones among these.
	Sockets() (all, clients, longLived int)
	// RequestMemory returns the bytes that running and waiting requests take.
	RequestMemory() int64
	// InUnixSockets returns the bytes in the buffers of Unix sockets.
	InUnixSockets() int64
	// EvictIdle closes an idle client connection, and reports whether there was one.
	EvictIdle() bool
	// ReleaseUnused gives up the memory that the server keeps for reuse.
	ReleaseUnused()
	// LimitGrowth says how many more bytes requests and their buffers may take; negative if they take too many.
	LimitGrowth(bytes int64)
	// ResetSlowest frees about this many bytes by resetting the slowest clients. The fastest ones, which together
	// hold up to spared bytes, stay. It reports whether it has reset any.
	ResetSlowest(bytes, spared int64) bool
}

// Guard admits work by the container's memory. Any goroutine may use it. A nil Guard admits everything.
type Guard struct {
	memory Memory
	host   Host
	wake   chan struct{} // wake buffers one signal that makes Run look again soon.

	// unread is the number of bytes that events may still bring before the next reading.
	unread atomic.Int64

	// mu guards the fields below, and the calls of memory.
	mu          sync.Mutex
	last        reading
	buffers     rise  // buffers follows the bytes in sockets.
	admitted    int64 // The connections since the last reading may have taken this many bytes.
	readAt      time.Time
	collectedAt time.Time
	resetAt     time.Time
	searchAfter time.Time // Until then, there is no further search for slow clients.
}

// New returns a guard; nil if m is nil.
func New(m Memory, h Host) *Guard {
	if m == nil {
		return nil
	}
	return &Guard{memory: m, host: h, wake: make(chan struct{}, 1)}
}

const (
	// settleTime is the time between two readings while memory is short, and nothing else causes one.
	settleTime = 20 * time.Millisecond
	// refusalTime is the time for which a reading that has refused a client refuses the next ones too.
	refusalTime = 2 * time.Millisecond
	// collectEvery limits the collections that refusals cause.
	collectEvery = time.Second / 2
	// cautionTime is the time for which the margins are wider after slow clients were reset.
	cautionTime = 5 * time.Second
	// fillRate is the highest speed at which sockets are taken to fill, in bytes a millisecond.
	fillRate = 2 << 20
	// tunnelSize is the size of an idle long-lived connection, in idle ordinary ones.
	tunnelSize = 3
)

// Admit reports whether there is memory for a new client. If not, it may close idle ones in its place.
// passing is memory in use that is about to be free again.
func (g *Guard) Admit(p Priority, passing int64) bool {
	if g == nil {
		return true
	}
	fits, r := g.hasRoom(p, passing)
	switch {
	case fits:
		return true
	case !r.lastsWithoutRequests(r.roomForClients(p)):
		return false
	case p != LongLived:
		return g.host.EvictIdle()
	}
	// The first ordinary clients would be admitted again at once, so their memory is not to be had.
	return !r.hasFewOrdinaryClients() && g.evict(tunnelSize) == tunnelSize
}

// hasRoom also returns the reading by which it has decided.
func (g *Guard) hasRoom(p Priority, passing int64) (bool, reading) {
	g.mu.Lock()
	defer g.mu.Unlock()
	age, isTight := time.Since(g.readAt), g.last.roomForClients(p)-g.admitted < inputCost
	if age >= time.Second || isTight && (g.admitted > 0 || age >= refusalTime) {
		g.read()
	}
	fits := func() bool { return !g.last.isCrowd() || g.last.roomForClients(p)+passing >= 0 }
	if !fits() && time.Since(g.collectedAt) >= collectEvery { // the memory of clients that have left counts until then
		g.collect()
	}
	if !fits() {
		return false, g.last
	}
	g.admitted += inputCost
	return true, g.last
}

// evict closes up to n idle connections, and returns how many.
func (g *Guard) evict(n int) (closed int) {
	for closed < n && g.host.EvictIdle() {
		closed++
	}
	return closed
}

// NoteEvents notes that so many sockets have got input, or room for output. It blocks while it frees memory.
func (g *Guard) NoteEvents(n int) { g.note(int64(n) * inputCost / 2) }

// NoteOutput notes that so many bytes were written to a socket, whose source can now send as many again. It blocks
// like NoteEvents.
func (g *Guard) NoteOutput(n int) {
	if n >= messageCost { // the event before a short message has counted for it
		g.note(2 * int64(n))
	}
}

func (g *Guard) note(bytes int64) {
	if g == nil || g.unread.Add(-bytes) > 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	room := g.last.room(survival)
	if time.Since(g.readAt).Milliseconds()*fillRate >= room/2 {
		g.read()
		return
	}
	g.unread.Store(room / 2)
	g.ReadSoon() // no further event may follow
}

// Expire makes the next event cause a reading. Call it about once a second, because an app in the same
// container grows without one.
func (g *Guard) Expire() {
	if g != nil {
		g.unread.Store(0)
	}
}

// ReadSoon asks for a reading within the next moments.
func (g *Guard) ReadSoon() {
	if g == nil {
		return
	}
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// Run reads the memory when the work itself causes no reading, until ctx ends. An idle sidecar is not woken.
func (g *Guard) Run(ctx context.Context) {
	if g == nil {
		return
	}
	for collected := g.memory.NextCollection(); ; {
		select {
		case <-ctx.Done():
			return
		case <-collected:
			collected = g.memory.NextCollection()
			g.look(refusalTime)
		case <-g.wake:
			select {
			case <-ctx.Done():
			case <-time.After(settleTime):
				g.look(settleTime)
			}
		}
	}
}

// maxEvictions bounds the idle connections that one look closes.
const maxEvictions = 256

// look reads the memory unless the last reading is younger than maxAge, and closes idle connections if they take the room of requests.
func (g *Guard) look(maxAge time.Duration) {
	g.mu.Lock()
	if time.Since(g.readAt) >= maxAge {
		g.read()
	}
	r := g.last
	g.mu.Unlock()
	if lacking := -r.room(Connection); r.lastsWithoutRequests(-lacking) && r.isCrowd() {
		g.evict(int(min(lacking/SocketCost, maxEvictions)))
	}
}

// read takes a reading, and acts on it. The caller holds mu.
func (g *Guard) read() {
	g.measure()
	freesUnused := g.last.mayHoldUnused() && time.Since(g.collectedAt) >= 2*collectEvery
	if freesUnused || g.last.needsCollection() {
		g.collect()
	}
	r := g.last
	if lacking := -r.room(survival); lacking > 0 && g.readAt.After(g.searchAfter) {
		if g.host.ResetSlowest(lacking+r.step(), max(r.step()-lacking, 0)) {
			g.resetAt = g.readAt
			g.unread.Store(0)
			g.ReadSoon()
		} else {
			g.searchAfter = time.Now().Add(settleTime + 4*time.Since(g.readAt)) // the search takes long with many clients
		}
	}
}

func (g *Guard) collect() {
	g.host.ReleaseUnused()
	g.memory.Collect()
	g.collectedAt = time.Now()
	g.measure()
}

// measure takes a reading, and sets the limits that follow from it.
func (g *Guard) measure() {
	r := reading{limit: g.memory.Limit(), resetting: time.Since(g.resetAt) < cautionTime}
	r.sockets, r.clients, r.longLived = g.host.Sockets()
	r.requests = g.host.RequestMemory()
	r.Usage = g.memory.Usage(r.sockets).withUnixSockets(g.host.InUnixSockets())
	r.filling = g.buffers.add(r.Buffers, time.Now())
	g.last, g.admitted, g.readAt = r, 0, time.Now()
	g.unread.Store(r.room(survival) / 2)
	g.memory.LimitHeap(r.heapLimit())
	if r.spare() < r.step() {
		g.memory.ShrinkCode()
	}
	g.host.LimitGrowth(r.roomForRequests())
}
