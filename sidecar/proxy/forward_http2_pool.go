package proxy

import (
	"cmp"
	"crypto/tls"
	"slices"
	"sync"
	"time"

	"outrider/sidecar/internal/wire/http2"
)

// sessionPool holds the HTTP/2 connections to a backend. A session closes itself when it has been
// idle for too long.
type sessionPool struct {
	mu          sync.Mutex // guards the fields below
	shared      []session  // carry many requests at a time
	idle        []session  // carry one at a time; a stack, like the connections of HTTP/1.1
	pending     []*pendingSession
	streamLimit int // of the last shared session; 0 if it is unknown
	closed      bool
}

type session struct {
	*http2.Session
	tls        *tls.Config
	generation uint32 // of the pool when it was made
	shared     bool
}

// A pendingSession is a shared session that one request is connecting. Others wait for it, and for
// the SETTINGS that say how many of them the backend accepts.
type pendingSession struct {
	places  int // for further requests; guarded by sessionPool.mu
	began   time.Time
	dialed  chan struct{}  // closed by finish
	session *http2.Session // valid after that; nil if there is none
}

// finish ends the wait for the connection. Only the request that connects calls it, or the dialing
// that it has left behind; further calls and those on nil do nothing.
func (p *pendingSession) finish(s *http2.Session) {
	if p != nil && !isClosed(p.dialed) {
		p.session = s
		close(p.dialed)
	}
}

// failed reports whether the attempt to connect is over and has left no session that takes requests.
func (p *pendingSession) failed() bool {
	return isClosed(p.dialed) && (p.session == nil || p.session.Ended())
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// takeIdle opens a stream for x on a session that carries no other. It reports false if there is none.
func (p *sessionPool) takeIdle(x *forwarding) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for last, s := range slices.Backward(p.idle) {
		p.idle = slices.Delete(p.idle, last, last+1)
		if s.tls == x.policy.TLS && x.openStream(s) {
			return true
		}
		s.Retire()
	}
	return false
}

// share opens a stream for x on a shared session, and returns nil. If none has room, it returns a
// pending one: x connects it if own is set, and otherwise waits for it.
func (p *sessionPool) share(x *forwarding) (next *pendingSession, own bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = slices.DeleteFunc(p.pending, p.settle)
	p.shared = retireIf(p.shared, func(s session) bool { return s.tls != x.policy.TLS || s.Ended() })
	for _, s := range p.shared {
		if isClosed(s.Greeting()) && !s.Stalled() && x.openStream(s) {
			return nil, false
		}
	}
	for _, next := range p.pending {
		if next.places > 0 {
			next.places--
			return next, false
		}
	}
	next = &pendingSession{places: cmp.Or(p.streamLimit, maxWaiting) - 1, began: time.Now(), dialed: make(chan struct{})}
	p.pending = append(p.pending, next)
	return next, true
}

// maxWaiting is the number of requests for the first session, whose limit of streams is unknown.
const maxWaiting = 1000

// settle reports whether a session is no longer pending, and notes its limit. The caller holds mu.
func (p *sessionPool) settle(next *pendingSession) bool {
	switch {
	case !isClosed(next.dialed):
		return false
	case next.session == nil:
		return true
	case !isClosed(next.session.Greeting()):
		return next.session.Ended()
	}
	p.streamLimit = next.session.StreamLimit()
	return true
}

// put keeps a session for further requests: a shared one when it is new, another after each request.
func (p *sessionPool) put(s session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed, !s.shared && len(p.idle) >= maxIdle:
		s.Retire()
	case s.shared:
		p.shared = append(p.shared, s)
	default:
		p.idle = append(p.idle, s)
	}
}

// retire removes the selected sessions. They close after their last stream.
func (p *sessionPool) retire(which func(session) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shared, p.idle = retireIf(p.shared, which), retireIf(p.idle, which)
}

func retireIf(all []session, which func(session) bool) []session {
	return slices.DeleteFunc(all, func(s session) bool {
		selected := which(s)
		if selected {
			s.Retire()
		}
		return selected
	})
}

func (p *sessionPool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.retire(func(session) bool { return true })
}
