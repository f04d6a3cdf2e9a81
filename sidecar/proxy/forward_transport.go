package proxy

import (
	"crypto/tls"
	"sync/atomic"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// A transport is the kind of backend connection that a request asks for.
type transport uint8

const (
	onlyHTTP1     transport = iota
	preferHTTP1             // ownSession if the backend does not offer HTTP/1.1
	ownSession              // HTTP/2 without other requests, or HTTP/1.1 if the backend chooses it
	sharedSession           // HTTP/2 beside other requests
	opaque                  // a connection of its own, without a protocol
)

// transportTo chooses the transport of the request. Requests on one session share its fate: a backend
// closes it because of one of them, or stops reading it. So they share one only if the user has asked
// for HTTP/2, or if the backend is built for that: a gRPC server, or another sidecar.
func (x *forwarding) transportTo(backend *protocols) transport {
	if x.up.opaque {
		return opaque
	}
	protocol := x.policy.Protocol
	if protocol == cluster.HTTP2 || x.policy.Sidecars && !x.dispatcher.Rejected() && !x.needsHTTP1() {
		return sharedSession
	}
	switch isCall := protocol != cluster.HTTP1 && x.isCall(); {
	case isCall && len(x.head)+fieldOverhead*len(x.req.Fields) <= maxSharedHead:
		return sharedSession
	case isCall:
		return ownSession
	case protocol != cluster.Negotiated, x.needsHTTP1():
		return onlyHTTP1
	case x.suitsHTTP2(backend), backend.lacksHTTP1(x.server.loop.Now()):
		return ownSession
	}
	return preferHTTP1
}

// needsHTTP1 reports whether the request takes over its connection, or authenticates it.
func (x *forwarding) needsHTTP1() bool {
	return len(x.upgrade) > 0 || authenticatesConnection(&x.req.Head, x.head, "authorization")
}

const (
	// maxSharedHead stays below the 8 KiB of metadata from which grpcio and nginx close a connection.
	// Each field counts fieldOverhead bytes more (RFC 9113, 6.5.2).
	maxSharedHead = 6 << 10
	fieldOverhead = 32

	// memoryPerStream is the part of the memory limit that each active request needs for HTTP/2: four
	// times the response that a backend may send ahead. Over HTTP/1.1 that waits in the kernel.
	memoryPerStream = 512 << 10
)

// suitsHTTP2 reports whether HTTP/2 serves the request as well as HTTP/1.1 would.
func (x *forwarding) suitsHTTP2(backend *protocols) bool {
	body, window, memory := x.req.Body(), backend.distantWindow.Load(), x.settings.Limits.Memory
	unknownLength := body.Kind == http1.Chunked && x.client.stream == nil // that of HTTP/2 may be a stream in both directions
	switch {
	case x.dispatcher.Rejected(), body.Length > x.longestKept(): // it could not be sent again after a GOAWAY
		return false
	case window > 0 && (body.Length > window || unknownLength):
		return false
	}
	return memory == 0 || x.server.active.Load()*memoryPerStream <= memory
}

// tlsConfig returns the TLS configuration for a new connection; nil means cleartext.
func (t transport) tlsConfig(policy *cluster.Policy) *tls.Config {
	if t == opaque && policy.TLS != nil {
		own := policy.TLS.Clone()
		own.NextProtos = nil
		return own
	}
	if policy.Protocol != cluster.Negotiated || t.mayBeHTTP2() {
		return policy.TLS
	}
	own := policy.TLS.Clone()
	own.NextProtos = []string{alpnHTTP1}
	return own
}

func (t transport) mayBeHTTP2() bool { return t == ownSession || t == sharedSession }

const alpnHTTP1, alpnHTTP2 = "http/1.1", "h2"

// negotiated returns the protocol of a connection according to ALPN; "" if there is none.
func negotiated(conn *stream.Conn) string {
	state, _ := conn.TLSState()
	return state.NegotiatedProtocol
}

// protocols holds what connections have shown about a backend.
type protocols struct {
	lacksHTTP2    atomic.Bool  // it did not choose HTTP/2 when that was last offered
	spokeHTTP2    atomic.Bool  // it has responded over HTTP/2, and has not turned out to speak only HTTP/1 since
	distantWindow atomic.Int64 // see http2.Session.DistantWindow
	noHTTP1Until  atomic.Int64 // on the loop's clock, in nanoseconds
}

// noHTTP1For is the time after which a backend that speaks only HTTP/2 is asked again.
const noHTTP1For = time.Minute

func (p *protocols) lacksHTTP1(now time.Duration) bool { return int64(now) < p.noHTTP1Until.Load() }
