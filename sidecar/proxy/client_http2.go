package proxy

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/http2"
	"outrider/sidecar/internal/wire/stream"
)

// sessionMemory is the memory that is accounted for an idle HTTP/2 connection, in bytes: about
// 2 KiB, and up to 12 KiB if the client fills the table of its fields.
const sessionMemory = 8 << 10

// clientStream is a stream of an HTTP/2 client, and the client that its exchange sees.
type clientStream struct {
	http2.Stream
	client  client
	carrier *client // the connection
}

// resetForMemory reports whether the session has reset the stream for lack of memory.
func (st *clientStream) resetForMemory() bool {
	_, err := st.Receive(nil) // takes nothing, and returns why the input has ended
	return errors.Is(err, syscall.ENOMEM)
}

// beginHTTP2 makes c serve HTTP/2 from now on. It reports false if there is no memory, and closes
// the connection.
func (s *Server) beginHTTP2(c *client) bool {
	if !c.reserve(sessionMemory) {
		c.conn.Close()
		c.Gone()
		return false
	}
	c.session = http2.NewServer(c.conn, c, cmp.Or(s.settings.Load().Limits.Streams, http2.DefaultStreams))
	if c.peer != nil {
		c.session.AllowResets()
	}
	s.sessionsMu.Lock()
	s.sessions[c] = true
	s.sessionsMu.Unlock()
	return true
}

// goAway tells the selected HTTP/2 clients to open no further streams, unless deferGoAway applies to them.
func (s *Server) goAway(which func(*client) bool) {
	for _, c := range s.http2Clients() {
		if which(c) && !c.goAwayDeferred.Load() {
			c.session.GoAway()
		}
	}
}

func (s *Server) http2Clients() []*client {
	s.sessionsMu.Lock()
	defer s.sessionsMu.Unlock()
	return slices.Collect(maps.Keys(s.sessions))
}

// speaksHTTP2 reports whether c has a session. Any goroutine may call it.
func (s *Server) speaksHTTP2(c *client) bool {
	s.sessionsMu.Lock()
	defer s.sessionsMu.Unlock()
	return s.sessions[c]
}

// Interrupted implements stream.Multiplexer for HTTP/2.
func (c *client) Interrupted(err error) stream.Next { return c.session.Interrupted(err) }

// The methods below implement http2.Host.

// HeadLimits implements http2.Host.
func (c *client) HeadLimits() http1.Limits { return c.headLimits(&c.server.settings.Load().Limits) }

// HeadTimeout implements http2.Host.
func (c *client) HeadTimeout() time.Duration { return c.server.settings.Load().Limits.HeadTimeout }

// IdleTimeout implements http2.Host.
func (c *client) IdleTimeout() time.Duration {
	if c.listener.closed.Load() && !c.goAwayDeferred.Load() {
		return idleAfterClose
	}
	return c.server.settings.Load().Limits.ClientIdle
}

// NewStream implements http2.Host.
func (c *client) NewStream() *http2.Stream {
	if c.goAwayDeferred.Load() {
		c.goAwayDeferred.Store(false)
		c.server.loop.Go(c.session.GoAway) // the caller holds the session's lock
	}
	st, _ := c.server.clientStreams.Get().(*clientStream)
	if st == nil {
		st = new(clientStream)
		st.Init(&st.client)
	}
	st.carrier = c
	st.client = client{
		server: c.server, listener: c.listener, conn: &st.Conn, addr: c.addr, ip: c.ip, proxyInfo: c.proxyInfo, tls: c.tls, peer: c.peer,
		settings: c.settings, trusted: c.trusted, inside: c.inside, stream: st,
	}
	return &st.Stream
}

// Refused implements http2.Host.
func (c *client) Refused() { c.server.noteOutOfMemory() }

// Close implements http2.Host.
func (c *client) Close(why error) {
	c.server.sessionsMu.Lock()
	delete(c.server.sessions, c)
	c.server.sessionsMu.Unlock()
	if broken, ok := errors.AsType[*http2.ProtocolError](why); ok {
		c.server.clientWarnings.Warn("http2 "+c.ip, logrus.Fields{"client": c.ip, "listener": c.listener.Settings().Name, "reason": broken.Error()},
			"HTTP/2 protocol error from a client; closing its connection")
		c.server.linger(c.conn, false)
	} else {
		c.conn.Close()
	}
	c.Gone()
}

// noteOutOfMemory tells the loop and the operator that a request was refused for lack of memory.
func (s *Server) noteOutOfMemory() {
	s.budget.NoteOutOfMemory()
	s.warnings.Warn("limits.buffers", logrus.Fields{"limit": s.settings.Load().Limits.Memory, "waiting": s.budget.Waiting()}, tooMany)
}
