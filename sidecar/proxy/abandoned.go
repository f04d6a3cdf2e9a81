package proxy

import (
	"errors"

	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy/internal/dispatch"
)

// reportAbandoned reports an attempt without a response if its client or its own deadline has ended it, and b has
// responded to no other request meanwhile.
func (x *forwarding) reportAbandoned(b *cluster.Backend, reason dispatch.Reason, err error) {
	onAbandoned := x.server.options.OnAbandoned
	if onAbandoned == nil || b.Remote() != nil || b.Counters().Successes.Load() != x.up.successes {
		return
	}
	if reason == dispatch.RequestTimeout || x.clientGaveUp(err) {
		onAbandoned(b, x.up.headWait.elapsed(x.server.loop.Now()))
	}
}

// clientGaveUp reports whether fetch has ended without a client, after the backend had the whole request
// for Limits.HalfClose. Most clients leave a backend that hangs before timeouts.response has passed.
func (x *forwarding) clientGaveUp(err error) bool {
	fault, isFault := errors.AsType[*Fault](err)
	if !isFault || fault.Status != 0 || x.upload.running || !x.requestSent {
		return false
	}
	return x.up.headWait.elapsed(x.server.loop.Now()) >= x.halfCloseLimit()
}
