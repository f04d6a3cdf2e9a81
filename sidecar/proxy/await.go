package proxy

import (
	"math/rand/v2"
	"time"

	"outrider/sidecar/stream"
)

// waiting is the state of a request's waits.
type waiting struct {
	held     bool          // it counts in Server.held
	finEnd   time.Duration // when a client that has sent its FIN counts as gone, on the server's clock; 0 without a FIN
	holdEnd  time.Duration // see lastCallHold; 0 unless that applies
	reported func(bool)    // see Settings.OnWait; nil unless a wait is reported
}

// clientCheck is the interval at which Await looks at the client's connection.
const clientCheck = 50 * time.Millisecond

// Await is the one wait of a request besides those for sockets. It returns nil when a or b, which may be
// nil, is closed, or the limit has passed. It ends earlier with the errors of mayWaitFor.
func (x *forwarding) Await(a, b <-chan struct{}, limit time.Duration) error {
	if x.up.responded {
		x.up.release() // the response is kept in case nothing follows, but the next attempt may need its slot
	}
	for end := x.server.clock() + limit; ; {
		left, err := x.mayWaitFor(end - x.server.clock())
		if err != nil || left <= 0 || isClosed(a) || isClosed(b) {
			return err
		}
		check := time.NewTimer(min(left, clientCheck))
		select {
		case <-a:
		case <-b:
		case <-check.C:
		}
		check.Stop()
	}
}

// mayWaitFor returns how much of limit the request may wait. It fails with stream.ErrStopped at shutdown,
// ErrLost if the client is gone, ErrHalfClosed when Limits.HalfClose has passed since its FIN, and
// ErrTimeout at the request's deadline.
func (x *forwarding) mayWaitFor(limit time.Duration) (time.Duration, error) {
	client, now := x.waitingClient(), x.server.clock()
	ended := x.halfClosed || client.Ended() || client == x.conn && client.HungUp() // subrequests may share theirs
	if ended && x.waiting.finEnd == 0 {
		x.waiting.finEnd = max(now+x.settings.Limits.HalfClose, 1) // it may only have finished sending
	}
	switch {
	case x.conn.Halted():
		return 0, stream.ErrStopped
	case ended && client.Lost():
		return 0, stream.ErrLost
	case ended && now >= x.waiting.finEnd:
		return 0, stream.ErrHalfClosed
	case x.deadline > 0 && now >= x.deadline:
		return 0, stream.ErrTimeout
	}
	if ended {
		limit = min(limit, x.waiting.finEnd-now)
	}
	if x.deadline > 0 {
		limit = min(limit, x.deadline-now)
	}
	return limit, nil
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
