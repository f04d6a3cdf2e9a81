package proxy

import (
	"errors"
	"math/bits"
	"net/http"
	"sync/atomic"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/dispatch"
)

// consequences says what a failure means for the client and for the backend. Whether another attempt
// follows is up to package dispatch.
//
//nolint:gochecknoglobals // immutable
var consequences = [dispatch.Reasons]struct {
	status int // for the client if the sidecar responds
	counts FailureKind
}{
	dispatch.RequestTimeout:    {status: 504},
	dispatch.LocalError:        {status: 502},
	dispatch.ConnectionRefused: {status: 502, counts: RefusedConnect},
	dispatch.ConnectFailure:    {status: 502, counts: FailedConnect},
	dispatch.ConnectTimeout:    {status: 504, counts: FailedConnect},
	dispatch.HandshakeFailed:   {status: 502, counts: FailedConnect},
	dispatch.ClosedEarly:       {status: 502, counts: FailedReset},
	dispatch.Truncated:         {status: 502, counts: FailedReset},
	dispatch.Malformed:         {status: 502},
	dispatch.OtherProtocol:     {status: 501},
	dispatch.ResponseTimeout:   {status: 504, counts: FailedTimeout},
	dispatch.IdleTimeout:       {status: 504},
	dispatch.FailureStatus:     {counts: FailedStatus},
}

// statusFor returns the status for a client whose request failed for this reason.
func statusFor(r dispatch.Reason) int { return consequences[r].status }

// countsAs returns how a failure counts against the backend.
func countsAs(f dispatch.Failure) FailureKind {
	if f.Reason == dispatch.ClosedEarly && f.Reused || f.Guessed || f.Rejected {
		return NoFailure // the backend may have been closing an idle connection, or not understand us
	}
	return consequences[f.Reason].counts
}

// Failure describes a failed attempt that counts against the backend.
type Failure struct {
	Kind FailureKind
	Err  error // package cause names it
}

// FailureKind classifies the failures of a backend.
type FailureKind uint8

// The kinds of failures.
const (
	NoFailure      FailureKind = iota // says nothing about the backend
	RefusedConnect                    // nothing accepts connections there, which is certain
	FailedConnect                     // no connection in time, or no TLS on it
	FailedTimeout                     // no response head in time
	FailedReset                       // the connection ended inside an exchange
	FailedStatus                      // a response that the policy counts as a failure
)

// connectReason returns the reason of a failed connection attempt.
func connectReason(err error) dispatch.Reason {
	switch {
	case isLocal(err):
		return dispatch.LocalError
	case cause.Timeout(err):
		return dispatch.ConnectTimeout
	case isHandshake(err):
		return dispatch.HandshakeFailed
	case cause.Refused(err):
		return dispatch.ConnectionRefused
	}
	return dispatch.ConnectFailure
}

// isHandshake reports whether a connection failed in the TLS handshake.
func isHandshake(err error) bool {
	_, handshake := errors.AsType[*stream.HandshakeError](err)
	return handshake
}

// isLocal reports whether the sidecar or its settings caused an error, so that it says
// nothing about the backend.
func isLocal(err error) bool { return cause.Local(err) || errors.Is(err, stream.ErrStopped) }

// outcomes holds the results of the last 32 attempts on a backend, the newest in the lowest bit; 1 is a failure.
type outcomes struct{ failed atomic.Uint32 }

// maxRecentFailures is about the share of failures that the retry budget covers. A backend with more
// is not expected to rescue the requests of others, even just after a success.
const maxRecentFailures = 6

// add records a result, and reports whether a retry on the backend is likely to fail. Of concurrent results
// one may be lost, which changes little.
func (o *outcomes) add(failed bool) (failing bool) {
	before := o.failed.Load()
	after := before << 1
	if failed {
		after |= 1
	}
	if after != before { // most calls change nothing, and a load is cheaper
		o.failed.Store(after)
	}
	return failed || bits.OnesCount32(after) > maxRecentFailures
}

// recordOutcome updates whether the backend of an attempt is failing, which decides if a retry on it needs the
// budget, and if it keeps its share as a suspect.
func (x *forwarding) recordOutcome(f dispatch.Failure) {
	if f.Reason != dispatch.ClientFailed {
		failed := f.Reason != dispatch.NoFailure || x.resp.Status >= http.StatusInternalServerError || x.up.hidesFailure
		x.up.backend.SetFailing(x.up.pool.outcomes.add(failed))
		x.decision.Cluster.RecordAttempt(x.up.backend, failed)
	}
}

// reportAbandoned reports an attempt without a response if its client or its own deadline has ended it, and b has
// responded to no other request meanwhile.
func (x *forwarding) reportAbandoned(b *cluster.Backend, reason dispatch.Reason, err error) {
	onAbandoned := x.server.options.OnAbandoned
	if onAbandoned == nil || b.Remote() != nil || x.backendServesOthers() {
		return
	}
	if reason == dispatch.RequestTimeout || x.clientGaveUp(err) {
		onAbandoned(b, x.waited())
	}
}

// backendServesOthers reports whether the request has a backend, and that has had a success since the attempt began.
func (x *forwarding) backendServesOthers() bool {
	return x.up.backend != nil && x.up.backend.Counters().Successes.Load() != x.up.successes
}

// waited returns for how long the request has waited for its response. A gRPC call may do so while it still sends.
func (x *forwarding) waited() time.Duration {
	if x.isGRPC() {
		return x.callAge()
	}
	return x.up.headWait.elapsed(x.server.loop.Now())
}

// clientGaveUp reports whether fetch has ended without a client, after the backend had the whole request
// for Limits.HalfClose. Most clients leave a backend that hangs before timeouts.response has passed.
// For a gRPC call, judgeCancellation decides.
func (x *forwarding) clientGaveUp(err error) bool {
	switch {
	case !lacksClient(err):
		return false
	case x.isGRPC():
		return x.judgeCancellation() != withdrawn
	}
	return !x.upload.running && x.requestSent && x.waited() >= x.halfCloseLimit()
}

// leftUnanswered reports whether an attempt that err has ended on the client's side counts in Counters.Unanswered.
func (x *forwarding) leftUnanswered(err error) bool {
	if x.isGRPC() && lacksClient(err) {
		return x.clientGaveUp(err)
	}
	return x.requestSent
}

// lacksClient reports whether err leaves no client to respond to.
func lacksClient(err error) bool {
	fault, isFault := errors.AsType[*Fault](err)
	return isFault && fault.Status == 0
}
