package proxy

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"outrider/sidecar/proxy/internal/dispatch"
)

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
