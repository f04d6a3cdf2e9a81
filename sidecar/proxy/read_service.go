package proxy

import (
	"crypto/tls"
	"fmt"
	"net/http"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
)

// Service makes a TLS listener the service port, whose clients are the sidecars of other services.
type Service struct {
	// Identify returns the service of a client after its handshake has succeeded, and whether the
	// connection is a control connection.
	Identify func(tls.ConnectionState) (peer string, control bool)
	// Control answers the GET requests of control connections. These reach no Router, and nothing
	// reports them. It may block.
	Control func(path, query string) *Respond
}

// peer is the sidecar at the other end of a connection to the service port.
type peer struct {
	service string
	control bool
	renewal uint64 // Listener.renewals before the handshake
}

// Peer returns the name of the calling service; "" unless the listener is the service port.
func (r *Request) Peer() string {
	if p := r.client.peer; p != nil {
		return p.service
	}
	return ""
}

// Renew ends the present connections of the service port without losing a request: HTTP/2 gets a
// GOAWAY, and HTTP/1.1 is closed after its next response.
func (s *Server) Renew(l *Listener) {
	l.renewals.Add(1)
	s.goAway((*client).isOutdated)
}

// isOutdated reports whether Renew applies to the connection.
func (c *client) isOutdated() bool {
	return c.peer != nil && c.peer.renewal != c.listener.renewals.Load()
}

// isControl reports whether the sidecar answers the requests of the connection itself.
func (c *client) isControl() bool { return c.peer != nil && c.peer.control }

// answerControl returns the response to a request on a control connection.
func (r *Request) answerControl() *Respond {
	if r.Method() != http.MethodGet {
		return &Respond{Status: http.StatusMethodNotAllowed, Header: [][2]string{{"Allow", http.MethodGet}}}
	}
	return r.listener.Service.Control(r.Path(), r.RawQuery())
}

// A sidecar checks a head against its limits and then adds to it: forwarding fields, a request ID, framing
// and the edits of its script. The sidecar at the other end of a call allows this much for that.
const (
	hopFields = 32
	hopBytes  = 8 << 10
)

// afterHop returns the limits for a head that has passed another sidecar.
func afterHop(l http1.Limits) http1.Limits {
	return http1.Limits{Head: l.Head + hopBytes, Fields: l.Fields + hopFields}
}

// headLimits returns the limits for the request heads of the client.
func (c *client) headLimits(l *Limits) http1.Limits {
	if c.peer != nil {
		return afterHop(l.head())
	}
	return l.head()
}

// responseLimits returns the limits for the response heads of a cluster with this policy.
func responseLimits(l *Limits, policy *cluster.Policy) http1.Limits {
	if policy.Sidecars {
		return afterHop(l.responseHead())
	}
	return l.responseHead()
}

// peerField tells the app which service has called.
const peerField = "X-Outrider-Peer"

// removePeerFields removes every spelling of peerField from a received head, so that neither a
// router nor a backend sees a name that was not verified. Only a request with one allocates.
func (r *Request) removePeerFields() error {
	var head []byte
	kept := 0
	for i, f := range r.req.Fields {
		if sameField(f.Name.Of(r.head), peerField) {
			head = append(head, r.head[kept:f.Name.Start]...)
			kept = int(f.Name.Start) + len(r.req.Line(r.head, i))
		}
	}
	if kept == 0 {
		return nil
	}
	return r.parseAgain(append(head, r.head[kept:]...))
}

// appendPeer appends the fields that describe the caller of the service port. The two sidecars are no
// hops in X-Forwarded-For, because apps behind a gateway count those: the caller's address is added
// only to a request without the field.
func (x *routed) appendPeer(dst []byte) []byte {
	edits := x.decision.RequestHeaders
	if _, found := x.req.Lookup(x.head, http1.XForwardedFor); !found && !edited(edits, "X-Forwarded-For") {
		dst = x.appendForwardedFor(dst, false)
	}
	if edited(edits, peerField) {
		return dst
	}
	return append(append(append(dst, peerField+": "...), x.client.peer.service...), "\r\n"...)
}

// maxSidecars limits the sidecars that a request between services may pass; a call passes two.
const maxSidecars = 32

// countSidecars refuses a request that has passed too many sidecars. The sidecar's own name in
// X-Outrider-Via proves no loop between services: a gateway passes the field on to its calls.
func (r *Request) countSidecars() error {
	passed := 0
	for _, f := range r.req.Fields {
		if f.ID == http1.XOutriderVia {
			for range http1.Tokens(f.Value.Of(r.head)) {
				passed++
			}
		}
	}
	if passed < maxSidecars {
		return nil
	}
	return &Fault{
		Status: http.StatusLoopDetected, Type: "proxy_loop_detected",
		Detail: fmt.Sprintf("this request has already passed through %d sidecars: services call each other in a loop", passed),
	}
}
