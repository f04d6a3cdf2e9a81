package proxy

import (
	"errors"
	"strconv"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
	"outrider/sidecar/http1"
	"outrider/sidecar/proxy/internal/replay"
	"outrider/sidecar/stream"
	"outrider/sidecar/summary"
)

// afterFailure handles a failed attempt on b. It returns the backend for the next attempt,
// with a reserved place, and whether that needs a new connection. nil ends the exchange:
// with err, or with the response of b if err is nil.
func (x *forwarding) afterFailure(b *cluster.Backend, f failure, cause error) (next *cluster.Backend, fresh bool, err error) {
	if x.policy.Sidecars && f.untouched() && !x.timedOut() {
		return x.anotherReplica(b, f, cause)
	}
	return x.retry(b, f, cause)
}

// retry is afterFailure within the limits of the policy.
func (x *forwarding) retry(b *cluster.Backend, f failure, cause error) (next *cluster.Backend, fresh bool, err error) {
	if f.handling().action == resend {
		if next, fresh = x.resend(b, f); next != nil {
			x.beginRetry(b, f, cause)
			return next, fresh, nil
		}
		f.mayResend = false
	}
	if f.unreachable() && !x.timedOut() {
		if next = x.replacementFor(b); next != nil {
			x.beginRetry(b, f, cause)
			return next, false, nil
		}
	}
	f.noRetriesLeft = x.retries >= x.policy.Retries || x.timedOut()
	next, fresh = x.nextBackend(b, f.handling().action)
	switch {
	case next == nil && x.mayHold(f):
		return x.holdAfter(b, f, cause)
	case next == nil:
		f.noRetriesLeft = true
	case !x.decision.Cluster.MayRetry():
		next.Release(false)
		next, f.overBudget = nil, true
	}
	if next == nil {
		return nil, false, x.lastFailure(b, f, cause)
	}
	x.beginRetry(b, f, cause)
	x.retries++
	return next, fresh, nil
}

// beginRetry ends a failed attempt on b before the next one.
func (x *forwarding) beginRetry(b *cluster.Backend, f failure, cause error) {
	x.recordFailed(b, cause)
	x.dropUpstream()
	x.resp.Reset()
	b.Counters().Retried.Add(1)
	x.server.counts.retried(f)
}

// holdAfter is afterFailure for a request that may wait for a backend. If another one could take
// it now, only the limit of retries ends it.
func (x *forwarding) holdAfter(b *cluster.Backend, f failure, cause error) (next *cluster.Backend, fresh bool, err error) {
	if next = x.pick(x.decision.Cluster); next != nil {
		next.Release(false)
		next = nil
	} else {
		x.dropUpstream()
		next = x.hold(x.decision.Cluster)
	}
	if next == nil {
		f.noRetriesLeft = true
		return nil, false, x.lastFailure(b, f, cause)
	}
	x.beginRetry(b, f, cause)
	if x.policy.Sidecars {
		x.retries++ // see mayHold
	}
	return next, true, nil
}

// nextBackend reserves a place on the backend for the next attempt, after one on b. It
// returns nil if the action is no retry or no backend is left.
func (x *forwarding) nextBackend(b *cluster.Backend, action action) (next *cluster.Backend, fresh bool) {
	switch action {
	case retryFresh:
		x.staleBackend = b
	case retryElsewhere:
	default:
		return nil, false
	}
	c := x.decision.Cluster
	if x.session.exists && action == retryFresh && c.Acquire(b) { // no other backend knows the session
		x.staleBackend = nil
		return b, true
	}
	if next = x.pick(c); next != nil {
		return next, action == retryFresh
	}
	if x.staleBackend != nil && c.Acquire(x.staleBackend) {
		next, x.staleBackend = x.staleBackend, nil
	}
	return next, true
}

// lastFailure returns the error for the client after the last attempt; nil if the client
// gets the response of b.
func (x *forwarding) lastFailure(b *cluster.Backend, f failure, err error) error {
	switch f.handling().action {
	case forwardAnyway:
		return nil
	case endExchange:
		if x.requestSent {
			b.Counters().Unanswered.Add(1)
		}
		return err
	}
	x.recordFailed(b, err)
	b.Counters().Failures.Add(1)
	var fault *Fault
	if !f.overBudget || !errors.As(err, &fault) {
		return err
	}
	x.server.warnings.Warn("retry budget "+b.ClusterName(), logrus.Fields{"cluster": b.ClusterName(), "backend": b.String(), logrus.ErrorKey: err},
		"a cluster's retry budget is exhausted; failures are passed on to clients")
	fault.Detail += "; the retry budget of cluster " + b.ClusterName() + " is exhausted"
	return fault
}

// recordFailed keeps a failed attempt for the summary and the trace.
func (x *forwarding) recordFailed(b *cluster.Backend, err error) {
	if x.span != nil {
		x.span.FailAttempt(errorType(err), err)
	}
	if x.settings.OnDone != nil || x.settings.MayExplain != nil {
		x.summary.Failed = append(x.summary.Failed, summary.Failed{Backend: identify(b), Err: err, After: x.server.clock() - x.started})
	}
}

// reportFailure reports a failure that counts against the backend.
func (s *Server) reportFailure(b *cluster.Backend, f failure, err error) {
	kind := f.handling().counts
	if onFailure := s.options.OnFailure; onFailure != nil && kind != NoFailure && b.Remote() == nil {
		onFailure(b, Failure{kind, err})
	}
}

// statusError is the status of a response that counts as a failure.
type statusError int

func (s statusError) Error() string { return "status " + strconv.Itoa(int(s)) }

// Cause names the error for package cause.
func (s statusError) Cause() string { return s.Error() }

// isUnavailable reports whether the response consists of the gRPC status UNAVAILABLE alone.
func (x *forwarding) isUnavailable() bool {
	if !x.isGRPC() || x.resp.Body().Kind != http1.None {
		return false
	}
	buf := x.responseHead()
	for _, f := range x.resp.Fields {
		if equalFold(f.Name.Of(buf), "grpc-status") {
			return string(f.Value.Of(buf)) == strconv.Itoa(grpcUnavailable)
		}
	}
	return false
}

// unavailableFailure describes a response with the gRPC status UNAVAILABLE. The status does
// not prove that the server did nothing, so only the policy makes it a failure.
func (x *forwarding) unavailableFailure() failure {
	x.upload.stop() // the backend has ended the call
	return failure{reason: unavailable, phase: awaitingResponse, unprocessed: true, replayable: x.replay.Intact() && x.readRest()}
}

var errUnavailable = errors.New("grpc-status 14")

// restTimeout limits the time that a retry waits for the rest of a call. The rest of a unary
// call is on its way; a client stream may have no end.
const restTimeout = 100 * time.Millisecond

// readRest appends the rest of the request body to x.replay, and reports whether that is
// all of it.
func (x *forwarding) readRest() bool {
	x.conn.SetReadLimit(restTimeout)
	for !x.body.Done() {
		moved, err := x.replay.Fill(x.takeBody)
		if err != nil || x.replay.Len() > replay.Free {
			return false
		}
		if !moved && x.conn.Fill(stream.BodyBuffer, nil) != nil {
			return false
		}
	}
	return true
}
