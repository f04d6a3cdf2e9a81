package rollout

import (
	"cmp"
	"slices"
	"time"
)

// This file has all rules on which version may take the place of another. They form a state machine
// without I/O or a clock: the state is the history, activate changes it, and fallbacks and
// restorable read it.

// activate returns the history in which next has replaced the active version at a time.
func (h history) activate(next *retained, now time.Time, window time.Duration) history {
	if old := h.active(); old != nil && old != next {
		old.replaced, old.window = now, window
	}
	next.since, next.replaced = now, time.Time{}
	h = append(slices.DeleteFunc(slices.Clone(h), func(r *retained) bool { return r.hash == next.hash }), next)
	lastGuard := h.last(func(r *retained) bool { return r.guard })                                        // it keeps the versions before it out
	lastCode := h.last(func(r *retained) bool { return r.code != next.code && r.standing != rolledBack }) // however often the data changes
	return h.trim(append(h.fallbacks(now, window), next, h.good(), lastGuard, lastCode))
}

// fallbacks returns the versions that decide where the active one fails, newest first: the newest one
// that has never failed, the last good one, and before them a guard even if it has failed, since clients
// can cause that. A guard is a fallback only for the window after it was replaced, and a version without an
// access check is none once a guard has followed it. The search ends at a time without a script.
func (h history) fallbacks(now time.Time, window time.Duration) (all []*retained) {
	guarded, worked := false, false
	for i, r := range slices.Backward(h) {
		if r.hash == NoScript {
			break
		}
		barred := guarded && !r.guard || r.standing == rolledBack || hasEnded(r.fallbackUntil(window), now)
		guarded = guarded || r.guard
		if barred || i == len(h)-1 {
			continue
		}
		if all == nil && r.guard || r.standing == trusted || !worked && r.hasWorked() {
			all = append(all, r)
		}
		if r.standing == trusted {
			break
		}
		worked = worked || r.hasWorked()
	}
	return all
}

// restorable returns the version that an automatic rollback activates, or nil. It is a fallback that was
// replaced within the window: proven, which has decided where the active version failed, else the first one
// that is good or has never failed, else the first one. proven may be nil.
func (h history) restorable(now time.Time, window time.Duration, proven *retained) *retained {
	recent := slices.DeleteFunc(h.fallbacks(now, window), func(r *retained) bool { return hasEnded(r.windowEnd(window), now) })
	switch {
	case len(recent) == 0:
		return nil
	case slices.Contains(recent, proven):
		return proven
	}
	return recent[max(0, slices.IndexFunc(recent, func(r *retained) bool { return r.standing == trusted || r.hasWorked() }))]
}

// fallbackUntil returns when a replaced version ceases to be a fallback; zero if there is no limit.
func (r *retained) fallbackUntil(window time.Duration) time.Time {
	if !r.guard {
		return time.Time{}
	}
	return r.windowEnd(window)
}

// windowEnd returns when the window of a replaced version ends. A reload can shorten it, but not extend it.
func (r *retained) windowEnd(window time.Duration) time.Time {
	return r.replaced.Add(min(window, cmp.Or(r.window, window)))
}

func hasEnded(until, now time.Time) bool { return !until.IsZero() && !now.Before(until) }
