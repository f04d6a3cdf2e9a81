package proxy

import (
	"cmp"
	"math/rand/v2"
	"time"

	"outrider/sidecar/cluster"
)

// A request that waits for a backend tries again when the state of one changes, and from time to
// time: a backend that restarts may refuse connections without ever being reported as down.
const (
	firstHoldPause = 10 * time.Millisecond
	maxHoldPause   = 100 * time.Millisecond
)

// hold waits until a backend of c can take the request, and reserves a place on it. It returns
// nil if the policy does not allow that (on_all_down), its time is over, or the client is gone.
// Backends that were tried before may be tried again.
func (x *forwarding) hold(c *cluster.Cluster) *cluster.Backend {
	if x.holdLimit(c) == 0 {
		return nil
	}
	if x.holdPause == 0 {
		x.heldSince, x.holdPause = x.server.clock(), firstHoldPause
	}
	x.server.held.Add(1)
	defer x.server.held.Add(-1)
	defer x.endWait(false)
	for !x.timedOut() {
		left := x.holdLeft(c)
		if left <= 0 || x.conn.Halted() {
			return nil
		}
		if p := c.Pause(); p != nil && p.Wake != nil {
			p.Wake()
			x.sawRestart = x.cutOff
		}
		x.reportHold()
		again := time.NewTimer(min(left, x.holdPause))
		select {
		case <-c.Changed():
			again.Stop()
			x.server.spread()
		case <-again.C:
		}
		x.holdPause = min(2*x.holdPause, maxHoldPause)
		x.forgetTried()
		if b := x.pick(c); b != nil {
			x.endWait(true)
			return b
		}
	}
	return nil
}

// holdLimit returns how long a request waits for a backend of c.
func (x *forwarding) holdLimit(c *cluster.Cluster) time.Duration {
	switch p := c.Pause(); {
	case x.isCopy, x.tape.hasFallback():
		return 0
	case p != nil:
		return p.Hold
	}
	return x.policy.Hold
}

// holdLeft returns how much of that time is left.
func (x *forwarding) holdLeft(c *cluster.Cluster) time.Duration {
	now := x.server.clock()
	left := x.heldSince + x.holdLimit(c) - now
	if x.conn.Ended() && !x.halfClosed {
		x.halfClosed = true // it may only have finished sending
		x.endHoldBy(now + x.settings.Limits.HalfClose)
	}
	if x.policy.Sidecars && x.server.onlyCallsLeft() {
		x.endHoldBy(now + lastCallHold)
	}
	if x.holdEnd > 0 {
		left = min(left, x.holdEnd-now)
	}
	return left
}

// endHoldBy ends the wait at this time on the server's clock, unless it ends earlier.
func (x *forwarding) endHoldBy(end time.Duration) { x.holdEnd = min(cmp.Or(x.holdEnd, end), end) }

// A backend that has just started gets the requests that have waited for it at this rate.
const (
	holdSpread    = 50 * time.Microsecond // for each of them
	maxHoldSpread = 20 * time.Millisecond
)

// spread delays a request that has waited, unless it was alone.
func (s *Server) spread() {
	if others := s.held.Load() - 1; others > 0 {
		time.Sleep(rand.N(min(time.Duration(others)*holdSpread, maxHoldSpread)))
	}
}

// mayHold reports whether a request whose attempt has failed may wait for a backend: it would
// be sent again if there was another one. A request that two instances of the app have cut off
// probably crashes it, and waits for no third. For a service, the limit of retries has that role.
func (x *forwarding) mayHold(f failure) bool {
	if x.policy.Sidecars && f.noRetriesLeft {
		return false
	}
	if f.phase != connecting && !f.unprocessed {
		if x.cutOff = true; x.sawRestart {
			return false
		}
	}
	f.noRetriesLeft, f.overBudget = false, false
	return x.holdLimit(x.decision.Cluster) > 0 && f.reason != localError && f.repeatable() && !x.timedOut()
}
