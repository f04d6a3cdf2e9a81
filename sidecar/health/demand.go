package health

import (
	"time"

	"outrider/sidecar/cluster"
)

// demandInterval is the shortest time between two checks on demand of a target that refuses
// connections. They cost it nothing; once it accepts them, recheck applies.
const demandInterval = 20 * time.Millisecond

// demand holds the channels of the requests that wait for a check of one target; nil if none waits.
type demand struct {
	next    chan struct{} // for the check that begins next
	running chan struct{}
}

// CheckStarting checks a target that may have finished starting: it is down, and has refused
// connections since its last success. It returns a channel that is closed after a check that begins
// after the call has ended, and OnChange has been called; callers share such checks. It returns nil
// if one check cannot bring the target back.
func (m *Monitor) CheckStarting(key Key) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.watches[key]
	if w == nil || w.current.state == cluster.Down && (!w.isStarting() || w.isSilent()) {
		return nil
	}
	if w.demand.next == nil {
		w.demand.next = make(chan struct{})
	}
	done, now := w.demand.next, time.Now()
	m.serveDemand(w, now)
	m.schedule.set(w, w.nextEvent(now))
	m.notify()
	return done
}

// isStarting reports whether the target is out since it refused connections, or has AnyFailure, and the
// next successful check ends that.
func (w *watch) isStarting() bool {
	if w.streak.Down {
		return (w.failures.refused || w.target.AnyFailure) && (w.target.Checker == nil || w.target.Rise <= 1)
	}
	return w.failures.refused && w.needsConnection()
}

// isSilent reports whether a check of a target with AnyFailure hangs. Waiting for the one after it would only delay
// each client's error, for the whole outage.
func (w *watch) isSilent() bool {
	return w.target.AnyFailure && w.check.running && time.Since(w.check.started) > recheck
}

// serveDemand plans the check that requests wait for, or answers them if they need none.
func (m *Monitor) serveDemand(w *watch, now time.Time) {
	switch {
	case w.demand.next == nil:
	case !w.isStarting():
		m.answer(&w.demand.next)
	case w.check.running: // it began too early; its end leads here again
	case w.failures.last.Kind == ConnectRefused:
		w.checkAt(later(now, w.check.started.Add(demandInterval)))
	default:
		w.checkSoon(now)
	}
}

// answer has a channel of a demand closed after the changes so far are delivered.
func (m *Monitor) answer(waiting *chan struct{}) {
	if *waiting != nil {
		m.answered, *waiting = append(m.answered, *waiting), nil
	}
}
