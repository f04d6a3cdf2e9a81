package health

import (
	"context"
	"errors"
	"time"

	"outrider/sidecar/cause"
	"outrider/sidecar/cluster"
)

const (
	// recheck is the longest time between a first failure and the check that confirms
	// or refutes it, and the shortest time between two checks that failed requests
	// trigger: at most ten a second.
	recheck = 100 * time.Millisecond

	// reconnectInterval is the time between two attempts to connect to a backend that
	// refused connections, or that is down and has no checks.
	reconnectInterval = time.Second

	// failureMemory limits how long a failure counts if no check can refute it: two
	// failed connections an hour apart do not mean a dead backend.
	failureMemory = 30 * time.Second
)

// watch holds the state of one target. Its methods do no I/O: the Monitor passes the
// time and random numbers, and holds the lock.
type watch struct {
	target    Target
	streak    Streak
	passive   ejection
	suspicion suspicion
	traffic   traffic
	timeouts  timeouts
	cadence   cadence
	patience  patience
	passed    pass
	drained   bool // its owner asks for no new requests
	pending   bool // new, and no check has succeeded yet
	unready   bool // it has been down since it was new
	answered  bool // a check has succeeded
	refused   bool // a connection was refused since the last success
	demand    demand
	bad       reasons // of the current failures in a row
	ratio     ratio   // of failed requests to successful ones

	group    *group
	counted  tally     // what group.count contains for it
	site     *site     // nil if it is not shared, or has no checks
	wake     time.Time // next event in the schedule
	position int       // in the schedule, from 1 on; 0 if it is not there
	waiting  bool      // the check is due, and waits for a socket

	state cluster.State
	hung  bool // see cluster.Health
	cold  bool // it has been an unreachable suspect since it was last Up
	since time.Time
	left  time.Time // when it stopped being Up; only valid while it is not

	graceUntil time.Time // see overloadGrace

	lastBad   Evidence
	lastBadAt time.Time // time of the last failure, or the start of a trial
	badFrom   time.Time // when the check with that failure began; lastBadAt for a request

	checking     bool
	probing      bool          // an extra check runs, perhaps beside a scheduled one
	reconnecting bool          // the running check only tries to connect
	due          time.Time     // next check, or next attempt to connect; zero if none
	started      time.Time     // start of the last check
	ended        time.Time     // end of the last check
	took         time.Duration // by the last check that passed
	checkAfter   time.Time     // while a check runs: start another one at this time; zero if none
	stopped      bool          // a check failed, and fewer than Rise have succeeded since
	local        string        // local error of the last check

	failing     time.Time // start of the current failures in a row; zero if none
	published   Subject   // what we tell the peers to be down; zero if nothing
	publishedAt time.Time // when we published it last
	confirm     time.Time // when we may confirm the claim of a peer; zero if there is none
}

func newWatch(t Target, g *group, now time.Time) *watch {
	w := &watch{since: now, pending: t.Pending, group: g}
	w.adopt(t, now)
	if w.pending {
		w.state = cluster.Pending
	}
	if t.Unready {
		w.state, w.streak.Down, w.unready = cluster.Down, true, true
	}
	return w
}

// adopt applies a new description of the target and keeps its state. A target that is
// down is checked at once: the old description may have been wrong.
func (w *watch) adopt(t Target, now time.Time) {
	had := w.target.Checker != nil
	w.target = t
	w.streak = w.streak.With(t.Rise, t.Fall)
	w.passive.adopt(t.Passive)
	w.pending = w.pending && t.Checker != nil
	switch {
	case t.Checker == nil && !w.needsConnection():
		w.due = time.Time{}
	case t.Checker == nil && (had || w.due.IsZero()):
		w.due = now.Add(reconnectInterval)
	case t.Checker == nil:
	case !had || w.state == cluster.Down:
		w.checkSoon(now)
	case !w.due.IsZero():
		w.due = earlier(w.due, now.Add(w.interval()))
	}
}

// checkSoon moves the next check to now, or to the earliest time that recheck allows.
func (w *watch) checkSoon(now time.Time) {
	soon := now
	if spaced := w.started.Add(recheck); !w.started.IsZero() && spaced.After(now) {
		soon = spaced
	}
	if w.due.IsZero() {
		w.due = soon
	}
	w.due = earlier(w.due, soon)
}

// isDue reports whether a check is to start.
func (w *watch) isDue(now time.Time) bool {
	return (reached(w.due, now) || reached(w.cadence.early, now)) && !w.checking && !w.waiting
}

// nextEvent returns when the watch needs attention again even if nothing else happens; zero if
// never.
func (w *watch) nextEvent(now time.Time) time.Time {
	next := w.passive.due()
	add := func(at time.Time) {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	if !w.checking && !w.waiting {
		add(w.due)
		add(w.cadence.early)
	}
	if s := &w.suspicion; !s.claimed() || !w.checking && !w.waiting && !w.probing {
		add(s.probeAt)
	}
	if w.isAccused() && !w.suspicion.raised() {
		add(w.suspicion.holdUntil)
	}
	if w.target.countsTraffic() {
		add(w.traffic.due())
	}
	if w.target.comparesRequests() {
		add(w.ratio.due(w.target.Passive.Window))
	}
	for _, at := range [...]time.Time{w.confirm, w.mayPublishAt()} {
		if at.After(now) && w.streak.Bad > 0 {
			add(at)
		}
	}
	return next
}

// begin marks a check as running.
func (w *watch) begin(now time.Time) {
	w.checking, w.started, w.due, w.checkAfter = true, now, time.Time{}, time.Time{}
	w.cadence.early = time.Time{}
	w.reconnecting = w.target.Checker == nil
	w.demand = demand{running: w.demand.next}
}

// needsConnection reports whether the target is out until a connection succeeds.
func (w *watch) needsConnection() bool {
	return w.streak.Down && (w.target.Checker == nil || w.lastBad.Kind == ConnectRefused) ||
		w.passive.stage == ejected && w.passive.refused
}

// reconnected records the result of an attempt to connect to a target without checks.
func (w *watch) reconnected(err error, now time.Time) {
	w.checking, w.ended = false, now
	switch {
	case !w.needsConnection():
	case err != nil:
		w.due = later(w.started.Add(reconnectInterval), now)
	default:
		w.streak = Streak{Rise: w.streak.Rise, Fall: w.streak.Fall}
		w.bad, w.failing, w.refused = nil, time.Time{}, false
		if w.passive.refused {
			w.passive.cancel()
		}
	}
}

// checked records the result of a check and plans the next one. random is uniformly
// distributed in [0,1).
func (w *watch) checked(err error, now time.Time, random float64) {
	w.checking, w.ended = false, now
	w.local = ""
	w.patience.note(err, now.Sub(w.started), w.target.Timeout, now)
	switch {
	case err == nil:
		w.pending, w.answered, w.took = false, true, now.Sub(w.started)
		w.take(Evidence{OK: true, Source: FromCheck}, now)
		if w.stopped && !w.streak.Down && w.streak.Good >= w.target.Rise {
			w.stopped = false
			w.passive.endEarly()
		}
		if w.passive.stage == ejected && w.passive.refused {
			w.passive.cancel()
		}
	case cause.Local(err):
		w.local = cause.Of(err, 0)
	default:
		w.stopped = true
		w.pending = w.pending || w.target.Untried && !w.answered
		w.take(Evidence{Source: FromCheck, Kind: kindOf(err), Reason: w.reason(err)}, now)
		w.badFrom = w.started
	}
	w.plan(now, random)
	if !w.checkAfter.IsZero() {
		w.due, w.checkAfter = earlier(w.due, w.checkAfter), time.Time{}
	}
}

// plan sets the time of the next check after one that has ended.
func (w *watch) plan(now time.Time, random float64) {
	w.due = w.next(now, random)
	if w.local == "" && w.first() {
		w.due = now.Add(recheck/2 + time.Duration(random*float64(recheck/2)))
		return
	}
	w.cadence.spread = true
}

// checkAt moves the next check to a time, without a minimum distance. A check that is
// running started too early to count, so another one follows it.
func (w *watch) checkAt(at time.Time) {
	switch {
	case w.checking && w.checkAfter.IsZero():
		w.checkAfter = at
	case w.checking:
		w.checkAfter = earlier(w.checkAfter, at)
	case w.due.IsZero():
		w.due = at
	default:
		w.due = earlier(w.due, at)
	}
}

// kindOf classifies the error of a check.
func kindOf(err error) Kind {
	if cause.Refused(err) {
		return ConnectRefused
	}
	return ConnectFailure
}

// reason names a failure; timeouts are given as configured, not as measured.
func (w *watch) reason(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return cause.Of(context.DeadlineExceeded, w.timeout())
	}
	if silent, ok := errors.AsType[*cause.Silent](err); ok && w.hasAnswered() {
		return cause.Of(silent.Err, w.target.Timeout)
	}
	return cause.Of(err, w.target.Timeout)
}

// timeout returns the time limit of a check.
func (w *watch) timeout() time.Duration {
	if w.answered {
		return w.target.Timeout
	}
	return max(w.target.Timeout, w.target.FirstTimeout)
}

// hasAnswered reports whether a check or a request has ever succeeded.
func (w *watch) hasAnswered() bool {
	return w.answered || w.target.successes() > 0
}

// first reports whether the last result was a first failure, which a check has yet to
// confirm.
func (w *watch) first() bool { return !w.streak.Down && w.streak.Bad == 1 }

// observe records the result of a request for both the streak and the ejection.
func (w *watch) observe(ev Evidence, now time.Time) {
	if !ev.OK {
		w.ratio.failures++
	}
	switch {
	case ev.OK:
		w.passive.succeed(now)
	case w.streak.Down: // it is out already, and a check can bring it back
	case ev.Kind == ResponseTimeout && w.hasGrace(now):
	case w.target.Passive.On.has(ev.Kind):
		w.passive.fail(w.target.Passive, ev, now, func(certain bool) bool { return w.group.mayEject(w, certain) })
		if w.passive.stage == ejected && (w.target.Checker != nil || w.passive.refused) {
			w.recheckNow(now) // if the backend has stopped, a check should see it while it is down
		}
	}
	switch {
	case ev.OK, ev.Kind == ConnectRefused, ev.Kind == ConnectFailure && (!w.lastBeforeDown() || w.isSpare()):
		w.observeReach(ev, now)
	case w.streak.Down: // the request was in flight when the target went down
	default:
		w.lastBad = ev
		if silent := ev.Kind == ConnectFailure || w.target.isTimeout(ev); silent && w.target.Checker != nil {
			w.recheckNow(now) // which decides
		}
	}
}

// downByTimeouts reports whether requests that got no connection in time turned the target down.
func (w *watch) downByTimeouts() bool {
	return w.streak.Down && w.lastBad.Source == FromTraffic && w.lastBad.Kind == ConnectFailure
}

// isSpare reports whether the cluster can do without the target.
func (w *watch) isSpare() bool { return w.group.othersUsable(w) && w.group.belowMaxOut(w) }

// comparesRequests reports whether failed requests are compared with successful ones.
func (t *Target) comparesRequests() bool {
	return t.Passive.Failures > 0 && t.Passive.Majority && t.Successes != nil
}

// successes returns the number of requests that have succeeded so far.
func (t *Target) successes() int64 {
	if t.Successes == nil {
		return 0
	}
	return t.Successes()
}

// isTimeout reports whether a request has ended in a response timeout that counts as a failure.
func (t *Target) isTimeout(ev Evidence) bool {
	return !ev.OK && ev.Kind == ResponseTimeout && t.Passive.On.has(ev.Kind)
}

// lastBeforeDown reports whether the next failure in a row turns the target down.
func (w *watch) lastBeforeDown() bool {
	return !w.streak.Down && w.streak.Bad+1 >= max(w.streak.Fall, 1)
}

// observeReach records whether a request reached the target. With checks, a failure
// counts towards Fall and starts a check; a success adds nothing to what the checks
// show. Without checks, failures count for as long as failureMemory, and a success
// resets them.
func (w *watch) observeReach(ev Evidence, now time.Time) {
	if w.target.Checker != nil {
		if !ev.OK {
			w.take(ev, now)
			w.recheckNow(now)
		}
		return
	}
	if w.streak.Down {
		return // the request was in flight when the target went down, and we try to connect
	}
	if !ev.OK && now.Sub(w.lastBadAt) > failureMemory {
		w.resetFailures()
	}
	w.take(ev, now)
	if w.streak.Down {
		w.due = now.Add(reconnectInterval)
	}
}

// recheckNow starts a check, unless one is running.
func (w *watch) recheckNow(now time.Time) {
	if !w.checking {
		w.checkSoon(now)
	}
}

// resetFailures forgets the current failures in a row.
func (w *watch) resetFailures() {
	w.streak.Bad, w.bad = 0, nil
}

// take adds a result to the streak.
func (w *watch) take(ev Evidence, now time.Time) {
	if ev.OK {
		w.bad, w.failing = nil, time.Time{}
	} else {
		w.lastBad, w.lastBadAt, w.badFrom = ev, now, now
		if w.failing.IsZero() {
			w.failing = now
		}
		if !w.streak.Down {
			w.bad = w.bad.add(ev.Reason)
		}
	}
	w.refused = !ev.OK && (w.refused || ev.Kind == ConnectRefused)
	w.streak = w.streak.Next(ev.OK)
}

// reached reports whether a time, which is zero for none, has come.
func reached(at, now time.Time) bool { return !at.IsZero() && !at.After(now) }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
