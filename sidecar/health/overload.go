package health

import (
	"slices"
	"time"
)

// An ejection moves requests to the other backends. If those cannot bear them, they time out too, and are
// ejected just when the first one returns, which is then overloaded in turn: a short pause of one backend
// becomes a lasting outage. So when all usable backends have stopped responding, the cluster counts as
// overloaded, and each backend gets a grace period in which timeouts do not keep it out.
const (
	// overloadTimeouts is the number of timeouts in a row that a slow route does not explain.
	overloadTimeouts = 5
	// overloadGrace is the time in which the backends can work off their queues.
	overloadGrace = 15 * time.Second
)

// timeouts counts the response timeouts of our requests since the last success.
type timeouts struct {
	inRow     int
	last      time.Time
	successes int64 // the target's count at the last timeout
	hadGrace  bool  // a backend that stays silent through its grace period hangs, and gets no other
}

// timeoutsInRow returns the number of our requests that have timed out since one has succeeded.
func (w *watch) timeoutsInRow() int {
	if w.target.successes() != w.timeouts.successes {
		return 0
	}
	return w.timeouts.inRow
}

// recentTimeouts returns timeoutsInRow, or 0 if the last one is too old to count.
func (w *watch) recentTimeouts(now time.Time) int {
	if now.Sub(w.timeouts.last) >= w.target.Passive.Window {
		return 0
	}
	return w.timeoutsInRow()
}

// countTimeout records a response timeout. If it shows an overload, the backends that timeouts have
// taken out return.
func (m *Monitor) countTimeout(w *watch, now time.Time) {
	if w.timeoutsInRow() == 0 {
		w.timeouts = timeouts{successes: w.target.successes()}
	}
	w.timeouts.inRow++
	w.timeouts.last = now
	responds := func(other *watch) bool {
		return other.counted.usable > 0 && other.recentTimeouts(now) < overloadTimeouts
	}
	if w.counted.usable == 0 || slices.ContainsFunc(w.group.watches, responds) {
		return
	}
	for _, other := range w.group.watches {
		if other.timeoutsInRow() == 0 || other.timeouts.hadGrace {
			continue
		}
		other.timeouts.hadGrace, other.graceUntil = true, now.Add(overloadGrace)
		if other.counted.endable > 0 {
			other.passive.cancel()
			m.settle(other, "requests to the other backends time out, too", now)
		}
	}
}

// hasGrace reports whether timeouts must not take w out.
func (w *watch) hasGrace(now time.Time) bool { return now.Before(w.graceUntil) }
