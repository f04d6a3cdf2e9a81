package proxy

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"outrider/sidecar/internal/wire/stream"
)

// waiting is the state of a request's waits.
type waiting struct {
	held          bool          // The request counts in Server.held.
	goneAt        time.Duration // The client counts as gone at this time, on the server's clock. It is 0 until the client closes.
	holdEnd       time.Duration // holdEnd ends a call's wait for a replica during a shutdown. It is 0 at other times.
	descriptorEnd time.Duration // The wait for a file descriptor ends at this time. It is 0 until that begins.
	reported      func(bool)    // reported ends the wait that Settings.OnWait was told of. It is nil without one.
}

// Await is the one wait of a request besides those for sockets. It returns nil when a or b, which may be
// nil, is closed, or the limit has passed. It ends earlier with the errors of mayWaitFor.
func (x *forwarding) Await(a, b <-chan struct{}, limit time.Duration) error {
	x.returnDeposit()
	return x.awaitWithDeposit(a, b, limit)
}

// awaitWithDeposit is Await for a short wait, after which the request borrows its buffers.
func (x *forwarding) awaitWithDeposit(a, b <-chan struct{}, limit time.Duration) error {
	if x.up.responded {
		x.up.release() // the response is kept in case nothing follows, but the next attempt may need its slot
	}
	for end := x.server.clock() + limit; ; {
		left, err := x.mayWaitFor(end - x.server.clock())
		if err != nil || left <= 0 || isClosed(a) || isClosed(b) {
			return err
		}
		await := x.server.loop.Await
		if client := x.clientToWatch(); client != nil {
			await = client.Await
		}
		x.noteClientEnd(await(a, b, left))
	}
}

// mayWaitFor returns how much of limit the request may wait before it is sent. It fails with stream.ErrStopped at
// shutdown, ErrHalfClosed or ErrLost when the client counts as gone, and ErrTimeout at the request's deadline.
func (x *forwarding) mayWaitFor(limit time.Duration) (time.Duration, error) {
	client, now := x.waitingClient(), x.server.clock()
	if x.halfClosed || x.upload.running && client.HungUp() {
		x.beginHalfClose()
	}
	goneAt := max(x.waiting.goneAt, x.up.connectUntil)
	gone := client.Cancelled() || x.waiting.goneAt > 0 && now >= goneAt
	switch {
	case x.conn.Halted():
		return 0, stream.ErrStopped
	case gone && client.Lost():
		return 0, stream.ErrLost
	case gone:
		return 0, stream.ErrHalfClosed
	case x.timeout > 0 && now >= x.deadline():
		return 0, stream.ErrTimeout
	}
	if x.waiting.goneAt > 0 {
		limit = min(limit, goneAt-now)
	}
	if x.timeout > 0 {
		limit = min(limit, x.deadline()-now)
	}
	return limit, nil
}

// noteClientEnd reports whether a wait has ended because the client has closed its connection, and notes that.
// A reset counts like a FIN, since a client causes one merely by closing with unread input.
func (x *forwarding) noteClientEnd(err error) bool {
	if !isClientEnd(err) {
		return false
	}
	x.beginHalfClose()
	return true
}

// isClientEnd reports whether err is the end of the connection that a wait has watched.
func isClientEnd(err error) bool {
	return err == stream.ErrHalfClosed || err == stream.ErrLost //nolint:errorlint // never wrapped
}

// beginHalfClose notes that the client has closed its connection, and starts Limits.HalfClose unless it runs already.
func (x *forwarding) beginHalfClose() {
	x.halfClosed = true
	if x.waiting.goneAt == 0 {
		x.waiting.goneAt = max(x.server.clock()+x.settings.Limits.HalfClose, 1)
	}
}

// beginConnectWait starts the time for which the current attempt waits for its connection even without its
// client, unless that runs already. The client of a TCP listener takes its connection for one to the backend, and
// may close it to end a message. So there the attempt gets all its time.
func (x *forwarding) beginConnectWait() {
	wait := minConnectWait
	if x.summary.TCP {
		wait = max(wait, x.policy.Connect)
	}
	if x.up.connectUntil == 0 {
		x.up.connectUntil = x.server.clock() + wait
	}
}

// Hold implements dispatch.Request.
func (x *forwarding) Hold(changed <-chan struct{}, limit time.Duration, since time.Time) error {
	if !x.waiting.held {
		x.waiting.held = true
		x.server.held.Add(1)
	}
	now := x.server.clock()
	if x.waiting.holdEnd == 0 && x.policy.Sidecars && x.server.onlyCallsLeft() {
		x.waiting.holdEnd = now + lastCallHold
	}
	if end := x.waiting.holdEnd; end > 0 {
		if limit = min(limit, end-now); limit <= 0 {
			return stream.ErrStopped
		}
	}
	x.reportHold(time.Since(since))
	if err := x.Await(changed, nil, limit); err != nil || !isClosed(changed) {
		return err
	}
	return x.Await(nil, nil, x.server.spread())
}

// EndHold implements dispatch.Request.
func (x *forwarding) EndHold(found bool) {
	if x.waiting.held {
		x.waiting.held = false
		x.server.held.Add(-1)
	}
	x.endWait(found)
}

// A backend that has just started gets the requests that have waited for it at this rate.
const (
	holdSpread    = 50 * time.Microsecond // for each of them
	maxHoldSpread = 20 * time.Millisecond
)

// spread returns the delay for a request that has waited; 0 if it was alone.
func (s *Server) spread() time.Duration {
	others := s.held.Load() - 1
	if others <= 0 {
		return 0
	}
	return rand.N(min(time.Duration(others)*holdSpread, maxHoldSpread))
}

// idleTimer measures for how long neither direction of an exchange has carried a byte. Both
// directions use one timer: a watch, a call with streams both ways or a tunnel is in use as
// long as one side sends.
type idleTimer struct {
	loop  *stream.Loop
	limit time.Duration
	used  atomic.Int64 // The last byte passed at this time, on the loop's clock.
}

func (t *idleTimer) start(loop *stream.Loop, limit time.Duration) {
	t.loop, t.limit = loop, limit
	t.touch()
}

func (t *idleTimer) touch() { t.used.Store(int64(t.loop.Now())) }

// touchAt is touch for an earlier time, on the loop's clock. A later touch prevails.
func (t *idleTimer) touchAt(at time.Duration) {
	if used := t.used.Load(); int64(at) > used {
		t.used.CompareAndSwap(used, int64(at))
	}
}

// left returns how long both directions may stay silent from now on.
func (t *idleTimer) left() time.Duration { return t.limit - t.silence() }

// silence returns the time since the last byte.
func (t *idleTimer) silence() time.Duration { return t.loop.Now() - time.Duration(t.used.Load()) }
