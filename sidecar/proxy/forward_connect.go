package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/host/hostaddr"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy/internal/dispatch"
)

const (
	// secondDialAfter is the time after which a request without a TCP connection tries another
	// backend as well. The kernel repeats a lost SYN only after a second.
	secondDialAfter = 500 * time.Millisecond

	// minConnectWait is the time for which an attempt waits for its connection even if the client
	// has left, so that one lost SYN does not lose the client's data.
	minConnectWait = 1500 * time.Millisecond

	// maxDial is longer than any attempt to connect.
	maxDial = time.Hour

	// maxDialEvictions limits how many idle clients are closed to free descriptors for one
	// upstream connection. Other tasks may take the freed descriptors first.
	maxDialEvictions = 3
)

// dial connects to b, or to another backend if that is faster.
func (x *forwarding) dial(b *cluster.Backend) error {
	x.beginConnectWait()
	first := x.newDialing(b)
	if x.policy.Sidecars {
		return x.dialReplica(first)
	}
	if x.waitFor(first, secondDialAfter) == stream.ErrTimeout && !x.timedOut() { //nolint:errorlint // never wrapped
		if !first.attempt.Connected() {
			x.up.pending.finish(nil) // the waiting requests may find another backend, too
		}
		if second := x.secondDialing(first); second != nil {
			return x.dialBoth(first, second)
		}
	}
	return x.finishDial(first)
}

// waitFor waits until d has a result, for at most patience. An error means that it has none:
// stream.ErrTimeout, or ErrHalfClosed or ErrLost if the client is gone.
func (x *forwarding) waitFor(d *dialing, patience time.Duration) error {
	for end := x.server.clock() + patience; d.conn == nil && d.err == nil; {
		left, err := x.mayWaitFor(end - x.server.clock())
		switch {
		case err == stream.ErrStopped: //nolint:errorlint // never wrapped
			return d.wait(maxDial, nil) // it fails, too
		case err != nil:
			return err
		case left <= 0:
			return stream.ErrTimeout
		}
		x.noteClientEnd(d.wait(left, x.clientToWatch()))
	}
	return nil
}

// secondDialing begins to connect to another backend if first has no TCP connection yet. It
// returns nil if no other backend may serve the request.
func (x *forwarding) secondDialing(first *dialing) *dialing {
	if first.attempt.Connected() {
		return nil
	}
	b := x.dispatcher.Alternative(first.backend)
	if b == nil {
		return nil
	}
	return x.newDialing(b)
}

// dialBoth uses the first connection that is ready. Nothing is repeated, because no request
// has been sent yet.
func (x *forwarding) dialBoth(first, second *dialing) error {
	for d, other := second, first; ; d, other = other, d {
		err := x.waitFor(d, stream.Tick)
		if err == stream.ErrTimeout && !x.timedOut() { //nolint:errorlint // never wrapped
			continue
		}
		if err == nil && d.err != nil {
			d, other = other, d // the only one left
		}
		if d == second {
			x.moveTo(second.backend, first.backend, cmp.Or(first.err, errNoConnectionYet))
		}
		other.backend.Release(false)
		other.abandon()
		return x.finishDial(d)
	}
}

// moveTo begins an attempt on b in place of one that has no connection yet.
func (x *forwarding) moveTo(b, failed *cluster.Backend, why error) {
	x.recordFailed(failed, connectFailed(failed, why))
	failed.Counters().Retried.Add(1)
	failed.Counters().RetriedOther.Add(1)
	x.server.counts.retried(dispatch.Failure{Reason: dispatch.ConnectTimeout, Phase: dispatch.Connecting}, false)
	x.beginAttempt(b)
}

var errNoConnectionYet = errors.New("no TCP connection after half a second; another backend was tried")

// finishDial waits for the result of d and makes it that of the current attempt.
func (x *forwarding) finishDial(d *dialing) error {
	x.up.backend, x.up.pool, x.up.generation = d.backend, d.pool, d.generation
	if err := x.waitFor(d, maxDial); err != nil {
		d.abandon()
		return err
	}
	if d.err != nil {
		return d.err
	}
	s, err := d.newSession()
	switch {
	case err != nil:
		return err
	case s.Session != nil:
		return x.openFirstStream(s)
	}
	x.up.conn = d.conn
	return nil
}

// dialing is an attempt to connect to a backend. It does not depend on the request, which may
// end or find another backend before there is a result.
type dialing struct {
	server     *Server
	backend    *cluster.Backend
	pool       *pool
	policy     *cluster.Policy
	generation uint32 // see pool
	transport  transport
	noHTTP1    bool            // the backend has not agreed to HTTP/1.1 alone
	singleUse  bool            // see traits
	pending    *pendingSession // that settle finishes; may be nil

	target    stream.Target
	attempt   *stream.Dialing // to the target
	second    netaddr.Addr    // the backend's other address, if it was not tried yet
	refusal   error           // of the first address
	evictions int

	conn *stream.Conn // the result, or
	err  error        // why there is none
}

func (x *forwarding) newDialing(b *cluster.Backend) *dialing {
	p := x.server.pools.get(b)
	d := &dialing{
		server: x.server, backend: b, pool: p, policy: x.policy, generation: p.generation.Load(), transport: x.transportTo(&p.protocols),
		singleUse: x.traits.singleUse,
	}
	d.target = stream.Target{Preface: x.up.proxyHeader, TLS: d.transport.tlsConfig(d.policy)}
	d.target.Addr, d.second = b.DialAddrs()
	if remote := b.Remote(); remote != nil {
		d.target.Connect = remote.Connect
	} else if d.policy.Nonlocal {
		d.target.Connect = d.connectNonlocal
	}
	d.attempt = d.server.loop.Dial(d.target, d.policy.Connect)
	return d
}

// connectNonlocal connects to the target, which changes only between attempts.
func (d *dialing) connectNonlocal(ctx context.Context) (net.Conn, error) {
	return hostaddr.DialAsRemote(ctx, "tcp", d.target.Addr.String())
}

// wait waits until there is a result, and otherwise returns the errors of stream.Dialing.Wait.
func (d *dialing) wait(patience time.Duration, client *stream.Conn) error {
	for d.conn == nil && d.err == nil {
		conn, err := d.attempt.Wait(patience, client)
		switch {
		case d.transport == preferHTTP1 && d.mayLackHTTP1(conn, err):
			d.offerBoth(conn)
		case err == nil:
			d.conn = conn
			d.backend.Prefer(d.target.Addr)
		case err == stream.ErrTimeout, isClientEnd(err): //nolint:errorlint // never wrapped
			return err
		case d.mayContinue(err):
			d.attempt = d.server.loop.Dial(d.target, d.policy.Connect)
		}
	}
	return nil
}

// mayLackHTTP1 reports whether the result of offering HTTP/1.1 alone leaves in doubt that the backend
// speaks it. Servers of HTTP/2 end such a handshake, or complete it without a protocol.
func (d *dialing) mayLackHTTP1(conn *stream.Conn, err error) bool {
	switch {
	case d.pool.protocols.lacksHTTP2.Load():
		return false
	case err != nil:
		return isHandshake(err) && !cause.Timeout(err)
	}
	return negotiated(conn) != alpnHTTP1
}

// offerBoth connects again, and lets the backend choose. unusable may be nil.
func (d *dialing) offerBoth(unusable *stream.Conn) {
	if unusable != nil {
		unusable.Close()
	}
	d.transport, d.target.TLS, d.noHTTP1 = ownSession, d.policy.TLS, true
	d.attempt = d.server.loop.Dial(d.target, d.policy.Connect)
}

// mayContinue handles a failed attempt. It reports whether another one may help, and
// otherwise sets d.err.
func (d *dialing) mayContinue(err error) bool {
	switch {
	case cause.Refused(err) && d.second.IsValid():
		d.target.Addr, d.second, d.refusal = d.second, netaddr.Addr{}, err
		return true
	case d.refusal != nil && (cause.Timeout(err) || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)): // a host without IPv6
		d.err = d.refusal // that address is certain to be closed, whatever the other one is
	case cause.Timeout(err):
		if d.second.IsValid() {
			d.backend.Prefer(d.second)
		}
		d.err = &timeoutError{d.policy.Connect, "timeouts.connect", err}
	case noDescriptors(err) && d.evictions < maxDialEvictions && d.server.evictIdle("descriptors"):
		d.evictions++
		return true
	default:
		d.err = err
	}
	return false
}

// abandon leaves the attempt to itself: a late connection goes to the pool, and a failure
// counts. Otherwise a backend that accepts no connections would stay in use for as long as
// requests find another one, or give up, before the timeout.
func (d *dialing) abandon() {
	d.server.loop.Go(func() {
		d.server.lateDials.Add(1)
		defer d.server.lateDials.Add(-1)
		_ = d.wait(maxDial, nil)
		d.settle()
	})
}

// settle handles a result that no request waits for.
func (d *dialing) settle() {
	if d.err != nil {
		defer d.pending.finish(nil)
		d.server.reportFailure(d.backend, dispatch.Failure{Reason: connectReason(d.err), Phase: dispatch.Connecting}, d.err)
		return
	}
	s, err := d.newSession()
	defer d.pending.finish(s.Session)
	switch {
	case err != nil:
	case d.transport == opaque, d.singleUse:
		d.conn.Close()
	case s.Session != nil:
		d.pool.sessions.put(s)
	default:
		d.pool.put(idleConn{conn: d.conn, tls: d.policy.TLS, proxyHeader: d.target.Preface, generation: d.generation, idleSince: d.server.loop.Now()}, d.policy)
	}
}

// timeoutError names the timeout that has expired.
type timeoutError struct {
	limit time.Duration
	key   string // of the configuration
	err   error
}

func (e *timeoutError) Error() string { return e.Cause() + ": " + e.err.Error() }

func (e *timeoutError) Unwrap() error { return e.err }

// Cause describes the error for package cause.
func (e *timeoutError) Cause() string {
	return fmt.Sprintf("timeout after %v (%s)", e.limit, e.key)
}
