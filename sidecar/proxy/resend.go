package proxy

import (
	"time"

	"outrider/sidecar/cluster"
)

// Backends refuse streams as a matter of routine: nginx ends each connection after 1,000 requests. So
// the first resends follow at once. The later ones each get a new connection, on which no other
// request takes their place, and pause in case the backend is overloaded.
const (
	maxResends   = 6
	quickResends = 2
	resendPause  = 5 * time.Millisecond // before the first of the others; four times as long for each further one
)

// mayResend reports whether the request has resends left that can help. One that was rejected would
// be rejected again, except over HTTP/1.1, or if another request on its session was the cause.
func (x *forwarding) mayResend(f failure) bool {
	if f.rejected && (x.rejected || x.up.session.shared && !f.unprocessed) {
		return false
	}
	return x.resends < maxResends && !x.timedOut()
}

// resend reserves a place for a request that b has turned away, and reports whether it needs a new
// connection. It returns nil if all backends are full.
func (x *forwarding) resend(b *cluster.Backend, f failure) (next *cluster.Backend, fresh bool) {
	x.resends++
	x.rejected = x.rejected || f.rejected
	if fresh = x.resends > quickResends; fresh {
		time.Sleep(x.capTimeout(resendPause << (2 * (x.resends - quickResends - 1))))
	}
	c := x.decision.Cluster
	if belongsToB := x.session.exists || x.isKeyed() && !fresh; !belongsToB {
		if next = x.pick(c); next != nil {
			x.staleBackend = b // in case the other one fails
			return next, fresh
		}
	}
	if !c.Acquire(b) {
		return nil, false
	}
	return b, fresh
}
