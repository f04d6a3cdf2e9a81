package health

import (
	"time"

	"outrider/sidecar/cluster"
)

func (w *watch) verdict() cluster.State { return verdict(w.streak, w.pending, w.passive.stage) }

// applyState updates the state of w, and queues the change if there is one. reason explains a recovery.
func (m *Monitor) applyState(w *watch, reason string, now time.Time) {
	to := ranked(w.verdict(), w.drained || w.target.Leaving, w.suspicion.raised())
	hung := to == cluster.Suspect && w.suspicion.reported()
	if to == w.state && hung == w.hung {
		return
	}
	if to != cluster.Up || w.state == cluster.Suspect {
		reason = m.why(w, to)
	}
	c := Change{Key: w.target.Key, Name: w.target.Name, From: w.state, To: to, Reason: reason, After: now.Sub(w.since), Hung: hung}
	if to == cluster.Up {
		c.Cold, w.cold = w.cold, false
	}
	if w.state == cluster.Trial && to == cluster.Up {
		c.After = now.Sub(w.left)
	}
	if w.unready {
		c.First, w.unready = true, false
	}
	if w.state == cluster.Up {
		w.left = now
	}
	if to != w.state {
		w.since = now
	}
	w.state, w.hung = to, hung
	m.changes = append(m.changes, c)
}

// why returns the reason for a new state.
func (m *Monitor) why(w *watch, to cluster.State) string {
	switch {
	case to == cluster.Draining:
		return m.drainer(w) + " asks for no new requests"
	case to == cluster.Suspect:
		return w.suspicion.reason()
	case to == cluster.Up:
		return w.suspicion.outcome
	case w.passive.stage == ejected && !w.streak.Down:
		return w.passive.reason
	case len(w.bad) == 0:
		return w.lastBad.Reason
	}
	return w.bad.String()
}

// drainer returns the name of the peer that drains w, or "it".
func (m *Monitor) drainer(w *watch) string {
	for _, c := range m.claimsOn(w.target.Subject.Endpoint) {
		if c.State == cluster.Draining && !w.target.Leaving {
			return c.Peer
		}
	}
	return "it"
}

func (w *watch) status() Status {
	s := Status{
		Key: w.target.Key, Name: w.target.Name,
		State: w.state, Since: w.since,
		Reason: w.lastBad.Reason, Source: w.lastBad.Source,
		LastCheck: w.ended, LocalError: w.local,
		Streak:   w.streak,
		Endpoint: w.target.Subject.Endpoint, Claimed: w.published != Subject{},
		Suspicion: w.suspicion.reason(), IgnoreUntil: w.suspicion.holdUntil,
	}
	if w.passive.stage == ejected {
		s.Reason, s.Source, s.Until = w.passive.reason, FromTraffic, w.passive.until
	}
	return s
}
