package health

import (
	"time"

	"outrider/sidecar/cluster"
)

const (
	// A claim makes many sidecars check one backend, and a crowd of checks can make a healthy backend
	// time out. So they take turns: each peer adds a step to the time over which the checks are spread.
	// A suspect gets no requests meanwhile, so those checks are less urgent than the ones that restore it.
	suspectStep = 200 * time.Millisecond
	restoreStep = 20 * time.Millisecond

	// askSpacing is the shortest time between two checks for claims that raise no suspicion.
	askSpacing = time.Second

	// A suspicion that proves wrong is followed by a hold-down that is this many times as long.
	holdDownFactor = 10
	minHoldDown    = time.Second
	maxHoldDown    = 30 * time.Second
)

// suspicion tracks how the failed checks of peers affect one target. A claim is open until a check
// passes after it, here or at a peer.
//
//	           a new claim                no claim is open any more
//	none ----------------------> suspected -------------------------> hold-down
//	  ^   our own checks fail, too   |                                    |
//	  +------------------------------+------------------------------------+
type suspicion struct {
	holdDown
	since   time.Time // when it was raised; zero if there is none
	passed  time.Time // the last check that is known to have passed
	witness string    // the peer that has made this check; empty for our own
	outcome string    // why the last suspicion has ended, for the operator

	checkAt time.Time // of a check that claims call for; zero if there is none
	asked   time.Time // last call for a check without a suspicion
}

func (s *suspicion) raised() bool { return !s.since.IsZero() }

// pass records a check that has passed.
func (s *suspicion) pass(at time.Time, witness string) {
	if at.After(s.passed) {
		s.passed, s.witness = at, witness
	}
}

// end ends a suspicion that has proved wrong.
func (s *suspicion) end(outcome string, now time.Time) {
	s.start(now.Sub(s.since), now)
	s.since, s.outcome = time.Time{}, outcome
}

// confirm ends the suspicion because our own evidence agrees. The next claim counts at once.
func (s *suspicion) confirm() { s.since, s.holdDown = time.Time{}, holdDown{} }

// holdDown is a time in which peers cannot raise a suspicion. It bounds the share of the time in which
// false claims keep requests from a backend.
type holdDown struct{ until time.Time }

// start starts the hold-down after a suspicion of this length.
func (h *holdDown) start(lasted time.Duration, now time.Time) {
	h.until = now.Add(min(max(holdDownFactor*lasted, minHoldDown), maxHoldDown))
}

func (h *holdDown) holds(now time.Time) bool { return now.Before(h.until) }

// handleDown applies a peer's new claim that a check or a connection has failed.
func (m *Monitor) handleDown(w *watch, c Claim, now time.Time) {
	s := &w.suspicion
	switch {
	case w.state == cluster.Down:
	case !appliesTo(c.Subject, w.target.Subject):
		m.ask(w, suspectStep, now)
	case !c.since.After(s.passed):
	case !s.raised() && !s.holds(now):
		s.since, s.checkAt = now, m.turnToCheck(w, suspectStep, now)
	case w.isStretched() && s.checkAt.IsZero(): // as it would check without peers
		s.checkAt = later(m.turnToCheck(w, suspectStep, now), w.started.Add(w.target.Interval))
	}
}

// handleUp applies a peer's claim that its check has passed.
func (m *Monitor) handleUp(w *watch, c Claim, now time.Time) {
	if sameCheck(c.Subject, w.target.Subject) {
		w.suspicion.pass(c.Made, c.Peer)
	}
	if w.streak.Down {
		m.ask(w, restoreStep, now)
	}
}

// ask plans a check, unless one is planned.
func (m *Monitor) ask(w *watch, step time.Duration, now time.Time) {
	if s := &w.suspicion; s.checkAt.IsZero() {
		s.asked = later(now, s.asked.Add(askSpacing))
		s.checkAt = m.turnToCheck(w, step, s.asked)
	}
}

// turnToCheck returns the time of a check that a claim calls for. The claim's observer goes first, since
// it repeats a failed check and may withdraw the claim. The others keep the backend busy for at most half
// of the time. A sidecar that relies on its peers' checks takes its turn no later than it would alone.
func (m *Monitor) turnToCheck(w *watch, step time.Duration, now time.Time) time.Time {
	span := time.Duration(m.peers()) * (step + 2*w.took)
	if w.isStretched() {
		span = min(span, w.target.Interval/2)
	}
	return now.Add(recheck + w.took + m.random(span))
}

// answerClaims applies a check that has passed, or that could not be made here. Peers are told of the
// first kind, which ends their suspicion.
func (m *Monitor) answerClaims(w *watch, passed bool, now time.Time) {
	s, subject := &w.suspicion, w.target.Subject
	open := m.received.openSince(subject, s.passed)
	if passed && !open.IsZero() && !open.After(w.started) && !w.streak.Down && m.ownClaims[subject] == 0 {
		m.outgoing = append(m.outgoing, claimUpdate{subject, cluster.Up, true})
	}
	s.pass(w.started, "")
	if s.raised() && !w.started.Before(s.since) {
		s.end("the local check passed", now)
	}
}

// applyClaims summarises the present claims about w, and drops what they no longer justify.
func (m *Monitor) applyClaims(w *watch, now time.Time) {
	s := &w.suspicion
	var open time.Time
	standing := w.target.Checker != nil && m.received.anyDown(w.target.Subject.Endpoint)
	if standing {
		open = m.received.openSince(w.target.Subject, s.passed)
	} else if !w.streak.Down || w.target.Checker == nil {
		s.checkAt = time.Time{}
	}
	switch {
	case !s.raised(), !open.IsZero():
	case !standing || !m.received.down(w.target.Subject):
		s.end("no peer says down any longer", now)
	case s.witness == "":
		s.end("the local check passed", now)
	default:
		s.end(s.witness+" says up", now)
	}
	w.peers.Down = !open.IsZero() && !s.holds(now) && w.follows(open)
	w.peers.Suspected = s.raised()
}

// follows reports whether our last failure adds to a claim that was made at this time. Timeouts that
// overlap are one slow moment, so a timeout counts only if its check began after the claim. With an
// interval that the user has set, it never does: alone, the sidecar might have slept through a pause.
func (w *watch) follows(claim time.Time) bool {
	return !w.timedOut || w.target.Stretch && w.lastBad.Source == FromCheck && !w.badFrom.Before(claim)
}
