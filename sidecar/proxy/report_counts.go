package proxy

import (
	"sync/atomic"

	"outrider/sidecar/proxy/internal/dispatch"
)

// Counts holds totals since the server was created.
type Counts struct {
	Accepted uint64 // accepted client connections
	Refused  uint64 // client connections refused because of a limit
	Evicted  uint64 // idle client connections closed to make room for others
	Panics   uint64 // recovered panics
	// TLSFailures counts client connections whose TLS handshake failed.
	TLSFailures uint64
	// ProxyProtocolRefused counts client connections without the required PROXY protocol
	// header, or from an address that may not send one.
	ProxyProtocolRefused uint64
	Retries              []RetryCount
	Reactions            []ReactionCount
	Injections           map[string]uint64 // by kind
}

// RetryCount is the number of retries for one reason: "connect" (no connection), "stale" (a
// pooled connection had ended), "cut" (a new connection ended before the response),
// "unavailable" (the gRPC status), "refused" (an HTTP/2 backend has not accepted the stream, or a sidecar
// has handed the request back) or "status" (one of Policy.RetryStatuses).
type RetryCount struct {
	Reason string
	Count  uint64
}

// Counts returns the totals. It is safe for concurrent use.
func (s *Server) Counts() Counts {
	c := Counts{Accepted: s.counts.accepted.Load(), Refused: s.counts.refused.Load(), Evicted: s.counts.evicted.Load(), Panics: s.panics.Load(),
		TLSFailures: s.counts.tlsFailures.Load(), ProxyProtocolRefused: s.counts.proxyProtocolRefused.Load()}
	for i := range s.counts.retries {
		c.Retries = append(c.Retries, RetryCount{retryReasons[i], s.counts.retries[i].Load()})
	}
	c.Reactions, c.Injections = s.counts.reactions.all(), s.counts.injections.all()
	return c
}

type counts struct {
	accepted, refused, evicted        atomic.Uint64
	tlsFailures, proxyProtocolRefused atomic.Uint64
	retries                           [len(retryReasons)]atomic.Uint64
	reactions                         reactionCounts
	injections                        injectionCounts
}

//nolint:gochecknoglobals // immutable
var retryReasons = [...]string{"connect", "stale", "cut", "unavailable", "refused", "status"}

// retried counts a failure that leads to a retry.
func (c *counts) retried(f dispatch.Failure, resent bool) {
	switch {
	case f.Reason == dispatch.AppDown:
		c.retries[4].Add(1)
	case f.Reason == dispatch.Unavailable:
		c.retries[3].Add(1)
	case f.Reason == dispatch.RetryStatus:
		c.retries[5].Add(1)
	case resent:
		c.retries[4].Add(1)
	case f.Phase == dispatch.Connecting:
		c.retries[0].Add(1)
	case f.Reused:
		c.retries[1].Add(1)
	default:
		c.retries[2].Add(1)
	}
}
