package proxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/dispatch"
)

// maxIdle limits the idle connections to one backend.
const maxIdle = 1024

// A backend seems to stop if it closes an idle connection less than minIdle after the last
// response, or within closingTogether after another one.
const (
	minIdle         = 50 * time.Millisecond
	closingTogether = 100 * time.Millisecond

	// minTimeout is the shortest keep-alive timeout that is recognised: connections that were last
	// used together, and end together after at least this time, have reached it (gunicorn: 2 s).
	// The pool sees a timeout of one second as a little less.
	minTimeout = 800 * time.Millisecond

	// stoppingTime is the time for which requests that cannot be repeated go to other backends,
	// after a sign that the backend is stopping. Connections are refused soon after, or it goes on.
	stoppingTime = time.Second
)

// pools holds the idle upstream connections by backend. A backend keeps its identity across
// reloads as long as its cluster and address stay the same.
type pools struct {
	byBackend  sync.Map                 // *cluster.Backend -> *pool
	onStopping func(b *cluster.Backend) // called in a task of its own; may be nil
	loop       *stream.Loop
}

// pool is a stack: the most recently used connection is the least likely to be closed by
// the backend, and the others age until they expire.
//
// A request that is sent just when the backend closes the connection is lost, unless it may
// be repeated. Other requests therefore use only connections that the backend is known to
// keep open. Some servers close each connection right after the response without
// announcing it; and a server that closes several idle connections at once is stopping.
type pool struct {
	onEnd func(*stream.Conn) // p.evict, as a field so that Park allocates nothing

	onStopping func()

	generation atomic.Uint32 // of new connections; those made before the backend seemed to stop are older
	keepsIdle  atomic.Bool   // a connection of this generation has stayed open for minIdle
	avoidUntil atomic.Int64  // until then the backend may be stopping, on the loop's clock in nanoseconds

	keepAlive keepAliveTime

	sessions  sessionPool
	protocols protocols
	outcomes  outcomes
	handBack  lastHandBack
	silence   silence

	deviations atomic.Uint32 // http1.Deviations that were logged for this backend

	mu      sync.Mutex // guards the fields below
	idle    []idleConn
	maxAge  time.Duration // as of the last put
	lastEnd time.Duration // when the backend closed an idle connection, on the loop's clock
	lastUse time.Duration // when that connection had become idle
	closed  bool
}

type idleConn struct {
	conn        *stream.Conn
	tls         *tls.Config   // configuration of its handshake; nil for cleartext
	proxyHeader string        // PROXY protocol header sent first; the connection serves only clients with the same one
	generation  uint32        // of the pool when it was made
	idleSince   time.Duration // on the loop's clock
}

func newPool(onStopping func()) *pool {
	p := &pool{onStopping: onStopping}
	p.onEnd = p.evict
	return p
}

func (ps *pools) get(b *cluster.Backend) *pool {
	if p, ok := ps.byBackend.Load(b); ok {
		return p.(*pool)
	}
	p, _ := ps.byBackend.LoadOrStore(b, newPool(func() {
		if ps.onStopping != nil && b.Remote() == nil {
			ps.loop.Go(func() { ps.onStopping(b) })
		}
	}))
	if b.Remote().Retired() { // forget may have come first
		ps.forget(b)
	}
	return p.(*pool)
}

// take returns a live idle connection that was made with the same TLS configuration and
// PROXY protocol header. It serves an exchange with client. once says that the request must
// not be lost, because it cannot be repeated.
func (p *pool) take(client *stream.Conn, policy *cluster.Policy, proxyHeader string, once bool) (c idleConn, ok bool) {
	now, maxAge := client.Loop().Now(), policy.UpstreamIdle
	if once { // older connections are closed, not skipped, since one may hold the worker that a new one needs
		maxAge = p.keepAlive.safeAge(maxAge)
	}
	for {
		c, ok := p.pop(proxyHeader, once, now)
		switch {
		case !ok:
			return idleConn{}, false
		case !c.conn.Unpark():
			p.noteEnd(c, now)
		case now-c.idleSince < maxAge && c.tls == policy.TLS && c.conn.StillIdle(client):
			if !p.keepsIdle.Load() && now-c.idleSince >= minIdle && c.generation == p.generation.Load() {
				p.keepsIdle.Store(true)
			}
			return c, true
		default:
			c.conn.Close()
		}
	}
}

func (p *pool) pop(proxyHeader string, once bool, now time.Duration) (c idleConn, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	for last >= 0 && (p.idle[last].proxyHeader != proxyHeader || once && !p.staysOpen(&p.idle[last], now)) {
		last-- // usually the last connection matches
	}
	if last < 0 {
		return c, false
	}
	c = p.idle[last]
	p.idle = append(p.idle[:last], p.idle[last+1:]...)
	return c, true
}

// staysOpen reports whether the backend is unlikely to close the connection right now.
func (p *pool) staysOpen(c *idleConn, now time.Duration) bool {
	return c.generation == p.generation.Load() && (p.keepsIdle.Load() || now-c.idleSince >= minIdle)
}

// put returns a connection to the pool, or closes it if the pool is full or closed.
func (p *pool) put(c idleConn, policy *cluster.Policy) {
	if !p.push(c, policy.UpstreamIdle) {
		c.conn.Close()
	}
}

// push parks the connection under the lock, so that evict finds it.
func (p *pool) push(c idleConn, maxAge time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.maxAge = maxAge
	if p.closed || len(p.idle) >= maxIdle || !c.conn.Park(p.onEnd) {
		return false
	}
	p.idle = append(p.idle, c)
	return true
}

// evict closes an idle connection that has ended or received bytes. It may run on the
// loop's own goroutine.
func (p *pool) evict(c *stream.Conn) {
	p.mu.Lock()
	i := slices.IndexFunc(p.idle, func(i idleConn) bool { return i.conn == c })
	var ended idleConn
	if i >= 0 {
		ended = p.idle[i]
		p.idle = slices.Delete(p.idle, i, i+1)
	}
	p.mu.Unlock()
	if i >= 0 { // else take has it, and notes the end
		p.noteEnd(ended, c.Loop().Now())
	}
	c.Close()
}

// noteEnd records that the backend has closed an idle connection. If that means that it is
// stopping, connections made so far serve only requests that can be repeated.
func (p *pool) noteEnd(c idleConn, now time.Duration) {
	p.keepAlive.noteClose(now - c.idleSince)
	p.mu.Lock()
	timedOut := now-c.idleSince >= minTimeout && (c.idleSince-p.lastUse).Abs() < closingTogether
	together := p.lastEnd > 0 && now-p.lastEnd < closingTogether && !timedOut
	p.lastEnd, p.lastUse = now, c.idleSince
	stopping := p.keepsIdle.Load() && c.generation == p.generation.Load() && (together || now-c.idleSince < minIdle)
	if stopping {
		p.keepsIdle.Store(false)
		p.generation.Add(1)
	}
	p.mu.Unlock()
	if stopping {
		p.noteLost(now)
		p.onStopping()
	}
}

// replace makes further requests use new connections instead of those up to a generation.
func (p *pool) replace(generation uint32) {
	p.generation.CompareAndSwap(generation, generation+1)
	p.sessions.retire(func(s session) bool { return s.generation <= generation })
	p.mu.Lock()
	var idle []idleConn
	p.idle = slices.DeleteFunc(p.idle, func(c idleConn) bool {
		old := c.generation <= generation
		if old {
			idle = append(idle, c)
		}
		return old
	})
	p.mu.Unlock()
	closeAll(idle)
}

// noteLost records a sign that the backend is stopping, such as a connection that it closed
// after a request.
func (p *pool) noteLost(now time.Duration) { p.avoidUntil.Store(int64(now + stoppingTime)) }

// stopping reports whether the backend may be stopping.
func (p *pool) stopping(now time.Duration) bool { return int64(now) < p.avoidUntil.Load() }

// expire closes connections that have been idle for longer than the policy allows.
func (p *pool) expire(now time.Duration) {
	p.mu.Lock()
	n := 0
	for n < len(p.idle) && now-p.idle[n].idleSince >= p.maxAge {
		n++
	}
	old := slices.Clone(p.idle[:n])
	p.idle = slices.Delete(p.idle, 0, n)
	p.mu.Unlock()
	p.sessions.retire(session.Ended)
	if wereOpen := closeAll(old); wereOpen > 0 {
		p.keepAlive.forget() // the backend keeps connections for longer than the pool does
	}
}

// close closes the idle connections, and later each one that is returned.
func (p *pool) close() {
	p.mu.Lock()
	idle := p.idle
	p.idle, p.closed = nil, true
	p.mu.Unlock()
	closeAll(idle)
	p.sessions.close()
}

// closeAll closes parked connections, and returns how many of them the backend had not closed yet.
func closeAll(idle []idleConn) (wereOpen int) {
	for _, c := range idle {
		if c.conn.Unpark() {
			c.conn.Close()
			wereOpen++
		}
	}
	return wereOpen
}

// closeOneIdle frees the descriptor of an idle connection, and reports whether there was one.
func (ps *pools) closeOneIdle() bool {
	for _, p := range ps.byBackend.Range {
		if p.(*pool).closeOldest() {
			return true
		}
	}
	return false
}

func (p *pool) closeOldest() bool {
	p.mu.Lock()
	oldest := slices.Clone(p.idle[:min(len(p.idle), 1)])
	p.idle = slices.Delete(p.idle, 0, len(oldest))
	p.mu.Unlock()
	closeAll(oldest)
	return len(oldest) > 0
}

func (ps *pools) expire(now time.Duration) {
	for b, p := range ps.byBackend.Range {
		p.(*pool).expire(now)
		if b := b.(*cluster.Backend); b.Retired() { // a late request has made this pool
			ps.forget(b)
		}
	}
}

func (ps *pools) forget(b *cluster.Backend) {
	if p, ok := ps.byBackend.LoadAndDelete(b); ok {
		p.(*pool).close()
	}
}

func (ps *pools) close() {
	for b := range ps.byBackend.Range {
		ps.forget(b.(*cluster.Backend))
	}
}

// keepAliveTime estimates after what idle time a backend closes a connection, from the closes that its pool has seen.
// The shortest time counts, because the close of a connection that the poller does not watch is seen late.
type keepAliveTime struct {
	shortest atomic.Int64 // in nanoseconds; 0 if it is not known
}

// noteClose records that the backend has closed a connection that had been idle for this long.
func (k *keepAliveTime) noteClose(idle time.Duration) {
	if known := k.shortest.Load(); idle >= minTimeout && (known == 0 || int64(idle) < known) {
		k.shortest.CompareAndSwap(known, int64(idle))
	}
}

func (k *keepAliveTime) forget() { k.shortest.Store(0) }

// safeAge returns the idle time, up to limit, below which the backend is not about to close a connection. That is only
// half of the estimate, because some servers look for idle connections just once a second.
func (k *keepAliveTime) safeAge(limit time.Duration) time.Duration {
	if known := time.Duration(k.shortest.Load()); known > 0 {
		return min(known/2, limit)
	}
	return limit
}

// noteKeepAliveRace handles a pooled connection that has ended without a response. If that happened at once, and
// after a long idle time, the request has probably met the backend's keep-alive timeout. The pool then learns that
// time, and the error names the remedy.
func (x *forwarding) noteKeepAliveRace(f dispatch.Failure, err error) {
	u := &x.up
	if f.Reason != dispatch.ClosedEarly || u.wasIdle < minTimeout || u.headWait.elapsed(x.server.loop.Now()) >= minTimeout {
		return
	}
	u.pool.keepAlive.noteClose(u.wasIdle)
	if fault, ok := errors.AsType[*Fault](err); ok {
		fault.Detail += fmt.Sprintf("; the connection had been idle for %.1fs, so timeouts.upstream_idle may exceed the backend's keep-alive time", u.wasIdle.Seconds())
	}
}
