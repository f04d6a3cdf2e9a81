package health

import (
	"time"

	"outrider/sidecar/cause"
)

// A probe tries to refute a suspicion. For a claim it is an extra check, which never counts for the verdict:
// all sidecars would start to count failures at the first moment of a blip. For reports it is a request,
// which counts as any other.
const (
	// A crowd of checks can make a healthy backend time out. So each peer adds probeStep to the time over
	// which the extra checks are spread.
	probeStep = 200 * time.Millisecond

	// firstProbe divides Passive.For to give the first wait for a probing request: the backend may only have paused.
	firstProbe = 8
)

// planProbe sets this sidecar's next turn to probe a suspect.
func (m *Monitor) planProbe(w *watch, now time.Time) {
	if w.suspicion.claim != "" {
		w.suspicion.probeAt = m.turnToCheck(w, probeStep, now)
	} else {
		w.suspicion.probeAt = m.turnToRequest(w, now)
	}
}

// turnToCheck returns the time of a check that a claim calls for. The claim's observer goes first, since
// it repeats a failed check and may withdraw the claim. The others keep the backend busy for at most half
// of the time.
func (m *Monitor) turnToCheck(w *watch, step time.Duration, now time.Time) time.Time {
	return now.Add(recheck + w.took + m.random(time.Duration(m.peers())*(step+2*w.took)))
}

// turnToRequest returns the time of a probing request. Each may cost a user's request, so a fleet sends about
// as many as its sidecars would send trial requests alone, whose ejections double. The first reporters, which
// are known to get requests, send half of them, though not more than one in each Passive.For once that much
// time has passed. All others together send about one in each Passive.For.
func (m *Monitor) turnToRequest(w *watch, now time.Time) time.Time {
	period, fleet := w.target.Passive.For, time.Duration(w.cadence.sharers)
	longest := max(period, maxEjection)
	alone := min(max(now.Sub(w.suspicion.since), period/firstProbe), longest)
	if w.suspicion.first {
		return now.Add(min(alone, max(period, 2*enoughTimeouts*alone/fleet)))
	}
	return now.Add(m.random(2 * min(max(fleet*period, alone), longest)))
}

// mustProbe reports whether an extra check is due.
func (w *watch) mustProbe(now time.Time) bool {
	return w.suspicion.claim != "" && reached(w.suspicion.probeAt, now) && !w.probing && !w.checking && !w.waiting
}

// sendProbe has the next request go to a suspect, if it is time for that.
func (m *Monitor) sendProbe(w *watch, now time.Time) {
	if s := &w.suspicion; s.claim != "" || !reached(s.probeAt, now) {
		return
	}
	if w.target.Probe != nil {
		w.target.Probe()
	}
	m.planProbe(w, now)
}

// probed records the result of an extra check.
func (m *Monitor) probed(w *watch, err error, began, now time.Time) {
	w.probing = false
	if err == nil || cause.Local(err) {
		m.refuteClaims(w, err == nil, began)
	} else if w.suspicion.raised() {
		w.suspicion.confirmed = true
	}
	if s := &w.suspicion; s.raised() && s.claim != "" { // the wait doubles, since the user may have asked for rare checks
		s.probeAt = m.turnToCheck(w, 2*probeStep, now.Add(now.Sub(s.since)))
	}
}
