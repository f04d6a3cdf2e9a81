package proxy

import (
	"errors"
	"fmt"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/http2"
	"outrider/sidecar/stream"
)

// A call passes two sidecars. The called one never asks for another attempt after its app may have seen
// the request, and the calling one repeats no request that got a response. So their retries add up, and do
// not multiply.

// minKeptForReplica is the length of the longest body that is kept for another replica if Limits.Body is
// lower.
const minKeptForReplica = 1 << 20

// pingReplicaAfter is the silence after which a replica with requests gets a PING. Calls have no timeout
// by default, so nothing else ends those to a host that has vanished.
const pingReplicaAfter = 5 * time.Second

// lastCallHold is the time for which a call still waits for a replica once that alone delays a shutdown.
// When a whole project stops, none will come, and the app should get a 503 before it is killed.
const lastCallHold = time.Second

// untouched reports whether no app has seen the request in this attempt, and all of it can be sent again.
func (f failure) untouched() bool {
	f.noRetriesLeft, f.overBudget = false, false
	return (f.phase == connecting || f.unprocessed && f.reason == closedEarly) && !f.rejected && f.reason != localError && f.repeatable()
}

// anotherReplica is afterFailure for an untouched request to a service. It tries the other replicas, and
// then waits for one. That adds no load, so neither the limit nor the budget of retries applies.
func (x *forwarding) anotherReplica(b *cluster.Backend, f failure, cause error) (next *cluster.Backend, fresh bool, err error) {
	c := x.decision.Cluster
	if next = x.pick(c); next == nil {
		next = x.hold(c)
	}
	switch {
	case next != nil:
		x.beginRetry(b, f, cause)
		return next, false, nil
	case x.holdLimit(c) > 0:
		x.recordFailed(b, cause)
		b.Counters().Failures.Add(1)
		return nil, false, noBackendFault(c, &x.tried)
	}
	return x.retry(b, f, cause)
}

func noReplica(c *cluster.Cluster) *Fault {
	fault := noBackend(c.Name(), c.Total())
	fault.Detail = fmt.Sprintf("service %s has no ready replica (0 of %d)", c.Name(), c.Total())
	return fault
}

// dialReplica waits for the connection to a replica, or leaves it to itself if it is slow and another replica
// is usable. The handshake counts, because the kernel accepts connections for a frozen sidecar. Unlike in
// dialBoth, the call needs no second connection: the other replica usually has a session.
func (x *forwarding) dialReplica(d *dialing) error {
	for x.waitFor(d, secondDialAfter) == stream.ErrTimeout && !x.timedOut() { //nolint:errorlint // never wrapped
		if other := x.alternativeTo(d.backend); other != nil {
			slow := d.backend
			d.pending, x.up.pending = x.up.pending, nil // further calls start no handshake of their own
			d.abandon()
			return x.changeReplica(slow, other)
		}
	}
	return x.finishDial(d)
}

// awaitReplica is dialReplica for a session with b that another call connects. It reserves a place on
// another replica if the session is slow; nil if the request is no call, or stays with b.
func (x *forwarding) awaitReplica(b *cluster.Backend, p *pendingSession, until time.Time) *cluster.Backend {
	if !x.policy.Sidecars {
		return nil
	}
	for slowAt := p.began.Add(secondDialAfter); slowAt.Before(until) && time.Now().Before(until); slowAt = time.Now().Add(secondDialAfter) {
		if x.awaitSession(p, slowAt) || p.failed() {
			return nil
		}
		if other := x.alternativeTo(b); other != nil {
			return other
		}
	}
	return nil
}

// changeReplica connects to another replica in place of a slow one. Nothing was sent, so this is no retry.
func (x *forwarding) changeReplica(slow, other *cluster.Backend) error {
	x.tried.Add(other)
	x.moveTo(other, slow, errSlowReplica)
	slow.Release(false)
	return x.connect(other, false)
}

var errSlowReplica = errors.New("no TLS connection after half a second; another replica was tried")

// awaitAcceptance waits for the SETTINGS of a replica. In TLS 1.3 the client's handshake ends first, so a
// replica that refuses the certificate or stops would seem to have cut a request off.
func (x *forwarding) awaitAcceptance(s *http2.Session) error {
	limit := time.NewTimer(x.capTimeout(x.policy.Connect))
	defer limit.Stop()
	select {
	case <-s.Greeting():
	case <-limit.C:
		s.Close()
		return &timeoutError{x.policy.Connect, "timeouts.connect", stream.ErrTimeout}
	}
	if !s.Greeted() {
		return &stream.HandshakeError{Err: fmt.Errorf("the replica ended the new connection: %w", s.Refusal())}
	}
	return nil
}

// handBack refuses the stream of a calling sidecar if this one's app is unavailable and has not seen the
// request, so that the caller tries another replica. It reports whether it did.
func (x *exchange) handBack(fault *Fault) bool {
	if x.client.peer == nil || x.client.stream == nil || x.dispatched || x.decision.Cluster == nil || x.decision.Cluster != x.listener.App {
		return false
	}
	if x.decision.Fault != nil || x.decision.Inject != nil || fault.Type != "destination_unavailable" && fault.Type != "connection_refused" {
		return false
	}
	x.client.stream.Refuse()
	x.summary.Status, x.ending = fault.Status, noAnswer
	return true
}
