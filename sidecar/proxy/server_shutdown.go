package proxy

import (
	"context"
	"net"
	"slices"
	"time"

	"outrider/sidecar/internal/wire/stream"
)

// recentArrival is the time after a client's arrival in which a listener expects further ones.
const recentArrival = 500 * time.Millisecond

// awaitArrivals closes the socket of a listener so that each client is either refused or served. It returns when
// the clients that are connected have had the time to send a request.
func (s *Server) awaitArrivals(l *Listener) {
	if socket := s.socketOf(l); refuseNew(socket) && s.arrivedWithin(l, recentArrival) {
		time.Sleep(connectGrace(socket)) // a socket does not tell whether handshakes are in progress
	}
	s.closeSocket(l)
	within(handshakeGrace+idleGrace, func() bool { return !s.expectsFirstRequest(l) })
	s.deferGoAway(l)
	s.goAway(l.owns) // Drain has not reached those that connected after it
	within(idleGrace, func() bool { return !s.expectsNextRequest(l) })
}

// socketOf returns the socket of a listener; nil if it is not open.
func (s *Server) socketOf(l *Listener) net.Listener {
	s.listenersMu.Lock()
	defer s.listenersMu.Unlock()
	for _, b := range s.boundListeners {
		if b.listener == l {
			return b.socket
		}
	}
	return nil
}

// connectGrace returns the time for the TCP handshakes that began before a socket refused new ones.
func connectGrace(socket net.Listener) time.Duration {
	if tcp, ok := socket.Addr().(*net.TCPAddr); ok && tcp.IP.IsLoopback() {
		return 25 * time.Millisecond // only a busy processor delays them
	}
	return 250 * time.Millisecond
}

// expectsFirstRequest reports whether a new client may be about to send a request. It looks at the stages of a
// connection in their order, so that it misses none that moves on meanwhile.
func (s *Server) expectsFirstRequest(l *Listener) bool {
	if l.serving.Load() > 0 || l.usesTLS() && s.expectsHandshake() {
		return true
	}
	open, _ := s.Visitors()
	return open > 0 && s.arrivedWithin(l, idleGrace)
}

// expectsHandshake reports whether a TLS handshake is in progress for which a stop still waits.
func (s *Server) expectsHandshake() bool {
	return s.handshakes.Load() > 0 && int64(s.clock()) < s.handshakesDue.Load()
}

// renewHandshakeGrace is called when a TLS handshake begins or a TLS listener closes. All steps of a stop share
// this deadline.
func (s *Server) renewHandshakeGrace() { s.handshakesDue.Store(int64(s.clock() + handshakeGrace)) }

// expectsNextRequest reports whether a client may be sending a request before it has learnt that it should leave.
func (s *Server) expectsNextRequest(l *Listener) bool {
	justUsed := false
	s.loop.EndIdleIf(func(h stream.Handler, idle time.Duration) bool {
		c, ok := h.(*client)
		justUsed = justUsed || ok && l.owns(c) && idle < idleGrace
		return false
	})
	return justUsed || slices.ContainsFunc(s.http2Clients(), l.owns)
}

// noteArrival records that a client has connected, or has completed its TLS handshake.
func (s *Server) noteArrival(l *Listener) { l.arrived.Store(max(int64(s.clock()), 1)) }

func (s *Server) arrivedWithin(l *Listener, span time.Duration) bool {
	at := time.Duration(l.arrived.Load())
	return at != 0 && s.clock()-at < span
}

// deferGoAway withholds GOAWAY from each HTTP/2 client of a listener until it is idle or opens another stream, because
// httpx and Java 17 fail their open requests on it. It does nothing if the sidecar runs the app, which may have
// stopped when that stream arrives.
func (s *Server) deferGoAway(l *Listener) {
	if s.options.AppStopsFirst {
		return
	}
	for _, c := range s.http2Clients() {
		if l.owns(c) {
			c.goAwayDeferred.Store(true)
		}
	}
	s.goAwayIfIdle()
}

// goAwayIfIdle sends the deferred GOAWAY to the clients that have had the time to read their last response.
func (s *Server) goAwayIfIdle() {
	s.loop.EndIdleIf(func(h stream.Handler, idle time.Duration) bool {
		if c, ok := h.(*client); ok && idle >= idleAfterClose && c.goAwayDeferred.Swap(false) {
			c.session.GoAway()
		}
		return false
	})
}

// awaitDeferredGoAways returns when no GOAWAY is deferred any more, or ctx is done.
func (s *Server) awaitDeferredGoAways(ctx context.Context) {
	until(ctx, func() bool {
		s.goAwayIfIdle()
		return !slices.ContainsFunc(s.http2Clients(), func(c *client) bool { return c.goAwayDeferred.Load() })
	})
}

// closesLast reports whether the listener has ListenerSettings.ClosesLast.
func (l *Listener) closesLast() bool { return l.settings.Load().ClosesLast }

// isFromApp reports whether the listener is for the connections that the app opens.
func (l *Listener) isFromApp() bool {
	t := l.settings.Load()
	return t.Caller != nil || t.ClosesLast && !t.OnlyApp
}

// AppMayConnect reports whether an app that stops at the same time as the server has a TCP listener, which it
// may need to save its work.
func (s *Server) AppMayConnect() bool {
	s.listenersMu.Lock()
	defer s.listenersMu.Unlock()
	return !s.options.AppStopsFirst &&
		slices.ContainsFunc(s.boundListeners, func(b boundListener) bool { return b.listener.isTCP() && b.listener.isFromApp() })
}

// awaitApp keeps the app's listeners open while it has a request or a connection, for three quarters of the time
// that is left. An app that does not stop would otherwise begin queries and calls until the moment that cuts them off.
func (s *Server) awaitApp(ctx context.Context) {
	if !s.AppMayConnect() {
		return
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/4*3)
		defer cancel()
	}
	until(ctx, func() bool { return s.active.Load() == 0 })
}

// Visitors returns the number of open connections of the listeners that do not close last, and the
// number that they have accepted.
func (s *Server) Visitors() (open int, accepted uint64) {
	return int(s.clients.Load() - s.lastClients.Load()), s.counts.accepted.Load() - s.lastAccepted.Load()
}

// onlyCallsLeft reports whether the server stops, and no request from outside can depend on what the app
// still sends.
func (s *Server) onlyCallsLeft() bool {
	open, _ := s.Visitors()
	return s.draining.Load() && open <= 0
}

// countLast counts a new client of a listener that closes last.
func (s *Server) countLast(c *client) {
	c.closesLast = true
	s.lastClients.Add(1)
	s.lastAccepted.Add(1)
}

// mustEnd reports whether the connection has to end because the server or its listener closes, or
// because of Renew.
func (c *client) mustEnd() bool {
	return c.server.draining.Load() && (!c.listener.closesLast() || c.server.closing.Load()) || c.listener.closed.Load() || c.isOutdated()
}

// closeFirst ends the clients of all listeners but those that close last, which their requests may
// still need.
func (s *Server) closeFirst(ctx context.Context) {
	s.listenersMu.Lock()
	if !slices.ContainsFunc(s.boundListeners, func(b boundListener) bool { return b.listener.closesLast() }) {
		s.listenersMu.Unlock()
		return
	}
	var first []*Listener
	for _, b := range s.boundListeners {
		if !b.listener.closesLast() {
			first = append(first, b.listener)
		}
	}
	s.closeListeners(func(l *Listener) bool { return slices.Contains(first, l) })
	last := int64(len(s.boundListeners))
	s.listenersMu.Unlock()

	gone := func() bool {
		open, _ := s.Visitors()
		return s.serving.Load() <= last && open <= 0
	}
	sending, cancel := context.WithTimeout(ctx, idleGrace)
	defer cancel()
	until(sending, gone)
	for _, l := range first {
		s.closeAtOnce(l)
	}
	until(ctx, gone)
}
