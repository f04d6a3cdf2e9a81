package proxy

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/stream"
)

// dedicatedConn is an idle upstream connection that serves a single client connection. NTLM
// and Negotiate (RFC 4559) authenticate a connection instead of each request, so another
// client on it would have the rights of the first one. It is closed with the client
// connection.
type dedicatedConn struct {
	idleConn
	backend *cluster.Backend
	next    *dedicatedConn // of the same client, to another backend
}

// keepDedicated parks an upstream connection until the client's next request.
func (c *client) keepDedicated(conn idleConn, b *cluster.Backend) {
	if c.stream != nil || !conn.conn.Park((*stream.Conn).Close) { // an HTTP/2 stream has no next request
		conn.conn.Close()
		return
	}
	c.dedicated = &dedicatedConn{conn, b, c.dedicated}
}

// dedicatedBackend returns the backend in cl that the client has a connection of its own to,
// with a reserved place; nil if there is none, or the backend is at its limit of requests.
func (c *client) dedicatedBackend(cl *cluster.Cluster, tried *cluster.Tried) *cluster.Backend {
	for d := c.dedicated; d != nil; d = d.next {
		if d.backend.ClusterName() == cl.Name() && !tried.Has(d.backend) && slices.Contains(cl.Backends(), d.backend) && cl.Acquire(d.backend) {
			return d.backend
		}
	}
	return nil
}

// takeDedicated returns the client's own connection to b if it is still open and was made
// as the policy demands.
func (c *client) takeDedicated(b *cluster.Backend, policy *cluster.Policy, proxyHeader string) (conn idleConn, ok bool) {
	for at := &c.dedicated; *at != nil; at = &(*at).next {
		d := *at
		if d.backend != b {
			continue
		}
		*at = d.next
		if !d.conn.Unpark() {
			return idleConn{}, false
		}
		if d.tls != policy.TLS || d.proxyHeader != proxyHeader || !d.conn.StillIdle(c.conn) {
			d.conn.Close()
			return idleConn{}, false
		}
		return d.idleConn, true
	}
	return idleConn{}, false
}

func (c *client) closeDedicated() {
	for ; c.dedicated != nil; c.dedicated = c.dedicated.next {
		if c.dedicated.conn.Unpark() {
			c.dedicated.conn.Close()
		}
	}
}

// The response to a HEAD ends with its head, but many servers run the handler of a GET for it. The next request on
// that connection, which may be another visitor's, would wait until the handler ends, or get the body that it writes.

const (
	closeWait  = time.Second // for a backend to close its connection after a HEAD
	maxClosing = 32          // connections in that wait that get a close, not a reset; each then holds a port for a minute
)

// asksToClose reports whether the request is a HEAD for a connection that others could use next. The app's own
// calls keep theirs, as without a sidecar: an SDK would pay a TLS handshake for each HEAD.
func (x *routed) asksToClose() bool {
	return x.client.dedicated == nil && string(x.req.Method.Of(x.head)) == http.MethodHead &&
		!x.isOwnCall() && !authenticatesConnection(&x.req.Head, x.head, "authorization")
}

// endsAfterHead reports whether a connection that has carried a HEAD must serve no further request. A client with
// NTLM was not asked to close, but may have got a shared connection.
func (x *forwarding) endsAfterHead(up *upstream) bool {
	return x.resp.ToHead && up.stream == nil && !x.traits.singleUse && (x.asksToClose() || !up.dedicated && !x.isOwnCall())
}

// isOwnCall reports whether the app has sent the request.
func (r *Request) isOwnCall() bool { return r.listener.FromApp || r.listener.Outbound != nil }

// endAfterHead lets the backend close first, as it was asked to. Closing here would hold a port for a minute, and
// a reset shows in the app's log. Only a backend that leaves many open gets one.
func (s *Server) endAfterHead(c *stream.Conn) {
	end := s.loop.Now() + closeWait
	s.loop.Go(func() {
		defer s.closingAfterHead.Add(-1)
		var err error
		waiting := s.closingAfterHead.Add(1)
		for waiting <= maxLingering && err == nil && s.loop.Now() < end {
			c.Advance(len(c.Bytes()))
			c.SetReadLimit(end - s.loop.Now())
			err = c.Fill(stream.SmallBuffer, nil)
		}
		if errors.Is(err, io.EOF) || waiting <= maxClosing {
			c.Close()
		} else {
			c.Abort()
		}
	})
}
