package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http2"
	"outrider/sidecar/internal/wire/stream"
)

// A call passes two sidecars. The called one never asks for another attempt after its app may have seen
// the request, and the calling one repeats no request that got a response, unless retry_on says so. So their retries add up, and do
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
		if other := x.dispatcher.Alternative(d.backend); other != nil {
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
		if ready, err := x.awaitSession(p, slowAt); ready || err != nil || p.failed() {
			return nil
		}
		if other := x.dispatcher.Alternative(b); other != nil {
			return other
		}
	}
	return nil
}

// changeReplica connects to another replica in place of a slow one. Nothing was sent, so this is no retry.
func (x *forwarding) changeReplica(slow, other *cluster.Backend) error {
	x.moveTo(other, slow, errSlowReplica)
	slow.Release(false)
	return x.connect(other, false)
}

var errSlowReplica = errors.New("no TLS connection after half a second; another replica was tried")

// awaitAcceptance waits for the SETTINGS of a replica. In TLS 1.3 the client's handshake ends first, so a
// replica that refuses the certificate or stops would seem to have cut a request off.
func (x *forwarding) awaitAcceptance(s *http2.Session) error {
	if err := x.Await(s.Greeting(), nil, x.policy.Connect); err != nil || !isClosed(s.Greeting()) {
		s.Close()
		return cmp.Or[error](err, &timeoutError{x.policy.Connect, "timeouts.connect", stream.ErrTimeout})
	}
	if !s.Greeted() {
		return &stream.HandshakeError{Err: fmt.Errorf("the replica ended the new connection: %w", s.Refusal())}
	}
	return nil
}
