package health

import (
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/alarm"
)

// A backend that hangs may pass its checks, so sidecars also report what their requests show: a
// timeout, an ejection, and a response after either. Reports are claims about one moment.
//
// A failure is open if the backend was silent: it has responded to no sidecar shortly before, or
// since. Open timeouts at two sidecars, or a peer's ejection, make the backend suspect. That lasts until
// any sidecar gets a response, and the sidecars take turns to send it a trial request.
const (
	enoughTimeouts = 2
	// silence is the time for which a backend must not have responded before a failure, so that a slow route on
	// a working backend is no evidence.
	silence = 500 * time.Millisecond
	// briefEjection divides the length of an ejection that rests on reports.
	briefEjection = 8
	// countInterval is the longest time between two looks at the number of successful requests.
	countInterval = time.Second
)

// traffic holds what requests have shown about a target, here and at peers.
type traffic struct {
	successes int64     // of our requests
	counted   time.Time // when successes was read
	succeeded time.Time // when successes was last found higher
	waiting   time.Time // since when requests have been waiting, and none has succeeded; zero if not
	timedOut  time.Time // our last timeout
	reported  time.Time // our last report of a failure

	failed    time.Time // the last report of a failure, by any sidecar
	responded time.Time // the last report of a response, by any sidecar
	refuteAt  time.Time // when we report a response; zero if we have none to report

	holdDown
	grounds time.Time // the last report that the suspicion, and what followed it, rests on; zero if none
	since   time.Time // start of that suspicion
	first   bool      // we were among the first to report it, so our trials do not wait for a turn
	reason  string
}

// isOpen reports whether the backend has been silent since before a failure at this time.
func (t *traffic) isOpen(failure time.Time) bool {
	return failure.After(later(t.succeeded, t.responded).Add(silence))
}

// countsTraffic reports whether the target's requests are counted every countInterval.
func (t *Target) countsTraffic() bool {
	return t.Subject != Subject{} && t.Checker != nil && t.Successes != nil
}

// sharesTraffic reports whether the target makes and uses reports.
func (t *Target) sharesTraffic() bool { return t.countsTraffic() && t.Passive.Failures > 0 }

// count looks at the counters of the requests.
func (t *traffic) count(target *Target, now time.Time) {
	n := target.Successes()
	if n > t.successes {
		t.succeeded = now
	}
	if n > t.successes || target.Waiting == nil || target.Waiting() == 0 {
		t.waiting = time.Time{}
	} else if t.waiting.IsZero() {
		t.waiting = now
	}
	t.successes, t.counted = n, now
}

// isStalled reports whether our requests wait for a backend that is silent.
func (t *traffic) isStalled() bool { return !t.waiting.IsZero() && t.counted.Sub(t.waiting) > silence }

// counts reports whether a failure at this time is open, and recent enough to be evidence.
func (w *watch) counts(failure, now time.Time) bool {
	return w.traffic.isOpen(failure) && now.Sub(failure) < w.target.Passive.Window
}

// isEvidence reports whether a peer's claim is the report of a failure that counts.
func (w *watch) isEvidence(c Claim, now time.Time) bool {
	return c.Kind.isReport() && c.State == cluster.Down && w.counts(c.Made, now)
}

// receive notes the time of a peer's report.
func (t *traffic) receive(c Claim) {
	switch c.State {
	case cluster.Down:
		t.failed = later(t.failed, c.Made)
	case cluster.Up:
		t.responded = later(t.responded, c.Made)
	}
}

// due returns when the successes are to be counted again, or a response is to be reported.
func (t *traffic) due() time.Time {
	next := t.counted.Add(alarm.NextAfter(t.counted, countInterval))
	if t.refuteAt.IsZero() {
		return next
	}
	return earlier(next, t.refuteAt)
}

// applyReports raises or ends the suspicion that reports justify, and refutes them if we know better.
func (m *Monitor) applyReports(w *watch, now time.Time) {
	t := &w.traffic
	if w.target.countsTraffic() {
		t.count(&w.target, now)
	}
	if !w.target.sharesTraffic() {
		t.refuteAt = time.Time{}
		w.acquit("its health is no longer shared", now)
		return
	}
	switch {
	case w.passive.stage == serving:
		if t.grounds = (time.Time{}); w.counts(t.failed, now) && !t.holds(now) && !w.hasGrace(now) {
			m.suspect(w, now)
		}
	case !t.isOpen(t.grounds):
		w.acquit("it responds to requests", now)
	case !m.hasBetter(w, now):
		w.acquit("requests to the other backends fail, too", now)
	}
	m.refuteReports(w, now)
}

// accuser returns the name of a peer whose report completes the evidence against w; "" if there is
// too little.
func (m *Monitor) accuser(w *watch, now time.Time) string {
	if !w.counts(w.traffic.failed, now) {
		return ""
	}
	if n, peer := m.countReports(w, ByEjection, now); n > 0 {
		return peer
	}
	n, peer := m.countReports(w, ByTimeout, now)
	if w.counts(w.traffic.timedOut, now) {
		n++
	}
	if n < enoughTimeouts || !w.target.Passive.On.has(ResponseTimeout) {
		return ""
	}
	return peer
}

// countReports returns how many peers report a failure of this kind that counts, and the first of their names.
func (m *Monitor) countReports(w *watch, kind ClaimKind, now time.Time) (n int, peer string) {
	for _, c := range m.received[w.target.Subject.Endpoint] {
		if c.Kind == kind && w.isEvidence(c, now) {
			if n++; n == 1 || c.Peer < peer {
				peer = c.Peer
			}
		}
	}
	return n, peer
}

// suspect makes w a suspect if there is enough evidence, and the cluster has a better backend and can
// spare this one.
func (m *Monitor) suspect(w *watch, now time.Time) {
	t, g := &w.traffic, w.group
	peer := m.accuser(w, now)
	if peer == "" || w.streak.Down || w.pending || !w.target.Passive.mayEject(g.count.out+g.count.suspected, len(g.watches)) || !m.hasBetter(w, now) {
		return
	}
	t.grounds, t.since, t.first = t.failed, now, w.counts(t.reported, now)
	t.reason = peer + " says that requests fail"
	w.passive.suspect(m.turnForTrial(w, w.ejectionSettings().For, now), now)
}

// ejectionSettings returns the settings for the next ejection. One that rests on reports is short at
// first: the whole fleet does without the backend, which may only have paused.
func (w *watch) ejectionSettings() Passive {
	p := w.target.Passive
	if !w.traffic.grounds.IsZero() {
		p.For /= briefEjection
	}
	return p
}

// turnForTrial returns when this sidecar may send a trial request, after an ejection of this length.
// Those that have reported the failure go first. All others together send about one in each Passive.For.
func (m *Monitor) turnForTrial(w *watch, ejection time.Duration, now time.Time) time.Time {
	if w.traffic.first {
		return now.Add(ejection)
	}
	period := max(ejection, w.target.Passive.For)
	return now.Add(m.random(min(time.Duration(w.cadence.sharers)*period, max(period, maxEjection))))
}

// acquit ends what rests on reports. A target that has also failed here goes on trial.
func (w *watch) acquit(outcome string, now time.Time) {
	t := &w.traffic
	if t.grounds.IsZero() {
		return
	}
	t.start(now.Sub(t.since), now)
	t.grounds, w.suspicion.outcome = time.Time{}, outcome
	if w.passive.stage == ejected {
		w.passive.endEarly(now)
		return
	}
	w.passive.cancel()
	w.passive.back = now
}

// reportFailure tells the peers of a failed request, unless they know enough. ejects is true if it has
// ejected the target.
func (m *Monitor) reportFailure(w *watch, ev Evidence, ejects bool, now time.Time) {
	t, kind, enough := &w.traffic, ByTimeout, enoughTimeouts
	switch {
	case !w.target.sharesTraffic():
		return
	case ejects && !w.passive.refused:
		kind, enough = ByEjection, 1
		if !t.grounds.IsZero() {
			w.passive.turn = m.turnForTrial(w, w.passive.duration, now)
		}
	case !w.target.isTimeout(ev), w.passive.stage != serving, now.Sub(t.reported) < publishSpacing:
		return
	}
	if known, _ := m.countReports(w, kind, now); known < enough && t.isOpen(now) && !m.isolated() {
		t.reported, t.failed = now, now
		m.outgoing = append(m.outgoing, claimUpdate{Subject{Endpoint: w.target.Subject.Endpoint, Kind: kind}, cluster.Down, true})
	}
}

// refuteReports tells the peers that the backend has responded to us around the last reported failure,
// or since, unless another sidecar is quicker to do so.
func (m *Monitor) refuteReports(w *watch, now time.Time) {
	t := &w.traffic
	if !t.failed.After(t.responded.Add(silence)) || t.isOpen(t.failed) {
		t.refuteAt = time.Time{}
		return
	}
	if t.refuteAt.IsZero() {
		t.refuteAt = now.Add(confirmDelay(m.peers(), m.rng.Float64()))
	}
	if !now.Before(t.refuteAt) {
		t.responded, t.refuteAt = now, time.Time{}
		m.outgoing = append(m.outgoing, claimUpdate{Subject{Endpoint: w.target.Subject.Endpoint, Kind: ByTimeout}, cluster.Up, true})
	}
}
