package proxy

import (
	"crypto/tls"
	"fmt"
	"net"
	"sync/atomic"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/stream"
)

// Listener accepts client connections. Its settings can change while it serves.
type Listener struct {
	settings atomic.Pointer[ListenerSettings]
	closed   atomic.Bool
	renewals atomic.Uint64 // calls of Server.Renew
	serving  atomic.Int32  // calls of Server.Serve that still accept connections
	arrived  atomic.Int64  // time of the last noteArrival, on the server's clock; 0 if there was none
	isUnix   bool          // accepts connections on a Unix domain socket; set before the first one

	warnedOfForwarded atomic.Pointer[Settings] // the settings for which warnOfForwarded has logged
}

// ListenerSettings are the settings of one listener.
type ListenerSettings struct {
	Name      string // as a Router sees it
	Forwarded Forwarded
	Router    Router
	// TLS returns the configuration for the next connection; nil if the listener speaks
	// cleartext. A serving listener cannot change between the two.
	TLS func() *tls.Config
	// ProxyProtocol requires that each connection begins with a PROXY protocol header,
	// before TLS, and comes from a trusted client. Others are closed.
	ProxyProtocol bool
	// LoopbackOnly closes each connection whose TCP peer has no loopback address, before anything is read.
	LoopbackOnly bool
	// Compress encodes text responses with gzip for the clients that accept it.
	Compress bool
	// MaxBody is the size of the largest request body, in bytes; 0 means no limit.
	MaxBody int64
	// Caller is the cluster of the program that sends all requests to this listener; nil if it
	// has many clients. Requests of a program to itself are limited, see selfCalls.
	Caller *cluster.Cluster
	// Outbound makes the listener a forward proxy; optional.
	Outbound *Outbound
	// Service makes the listener the service port; optional. A serving listener cannot gain or lose it.
	Service *Service
	// Call marks a listener on which the app calls another service; see maxSidecars.
	Call bool
	// FromApp says that the requests are calls of the sidecar's own app; see Settings.TraceCall.
	FromApp bool

	// ClosesLast keeps the listener and its connections open during a shutdown until the other
	// listeners have no clients: the app needs it to finish their requests.
	ClosesLast bool
	// App is the cluster of the app; nil if DrainApp does not apply to this listener. It applies to the
	// connections that have carried a request to App, and with OnlyApp to all.
	App     *cluster.Cluster
	OnlyApp bool
	// TCP forwards each connection as it is, to the cluster that Router chooses without a limit
	// of time. A serving listener cannot change it.
	TCP bool
}

// NewListener returns a listener with the given settings.
func NewListener(t ListenerSettings) *Listener {
	l := new(Listener)
	l.Set(t)
	return l
}

// Set replaces the settings for new requests.
func (l *Listener) Set(t ListenerSettings) { l.settings.Store(&t) }

// Settings returns the current settings.
func (l *Listener) Settings() ListenerSettings { return *l.settings.Load() }

// boundListener pairs a listener with the socket that it accepts connections from.
type boundListener struct {
	listener *Listener
	socket   net.Listener
	accepts  stream.Listener
}

// open starts to accept connections of ln. If the server or the listener is closed
// already, it closes ln and returns net.ErrClosed.
func (s *Server) open(ln net.Listener, l *Listener) (stream.Listener, error) {
	s.listenersMu.Lock()
	defer s.listenersMu.Unlock()
	if s.closedToNew || l.closed.Load() {
		_ = ln.Close() // the caller may have closed it already
		return nil, net.ErrClosed
	}
	l.isUnix = ln.Addr().Network() == "unix"
	accepts, err := l.listen(s.loop, ln)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", ln.Addr(), err)
	}
	s.boundListeners = append(s.boundListeners, boundListener{l, ln, accepts})
	s.serving.Add(1)
	l.serving.Add(1)
	return accepts, nil
}

func (l *Listener) listen(loop *stream.Loop, ln net.Listener) (stream.Listener, error) {
	if l.usesTLS() {
		return loop.ListenTLS(ln), nil
	}
	return loop.Listen(ln)
}

// usesTLS reports whether connections begin with a TLS handshake. This does not change
// while the listener serves.
func (l *Listener) usesTLS() bool { return l.settings.Load().TLS != nil }

func (l *Listener) isTCP() bool { return l.settings.Load().TCP }

// Close closes a listener. New connections are refused, running requests finish, and
// connections close as soon as they are idle. After Drain, it first waits a moment for the
// requests that may be on their way.
func (s *Server) Close(l *Listener) {
	if s.draining.Load() && !l.closed.Load() {
		s.awaitArrivals(l)
	}
	s.closeAtOnce(l)
}

func (s *Server) closeAtOnce(l *Listener) {
	l.closed.Store(true)
	s.closeSocket(l)
	s.goAway(l.owns)
	s.endIdle(l)
}

// closeSocket ends Serve for a listener, once that has accepted the connections in the queue.
func (s *Server) closeSocket(l *Listener) {
	s.listenersMu.Lock()
	defer s.listenersMu.Unlock()
	s.closeListeners(func(of *Listener) bool { return of == l })
}

// endIdle closes the idle connections of a listener. An HTTP/2 session closes its own after GOAWAY, once the client
// has all of its last response.
func (s *Server) endIdle(l *Listener) {
	s.loop.EndIdle(func(h stream.Handler) bool {
		c, ok := h.(*client)
		return ok && l.owns(c) && !s.speaksHTTP2(c)
	})
}

func (l *Listener) owns(c *client) bool { return c.listener == l }

// StopAccepting closes all listeners; new connections are refused.
func (s *Server) StopAccepting() {
	s.listenersMu.Lock()
	defer s.listenersMu.Unlock()
	s.closedToNew = true
	s.closeListeners(func(*Listener) bool { return true })
}

// closeListeners closes the selected listeners. The caller holds listenersMu.
func (s *Server) closeListeners(which func(*Listener) bool) {
	var left []boundListener
	for _, d := range s.boundListeners {
		if !which(d.listener) {
			left = append(left, d)
			continue
		}
		if d.listener.usesTLS() {
			s.renewHandshakeGrace()
		}
		_ = d.accepts.Close()
	}
	s.boundListeners = left
}
