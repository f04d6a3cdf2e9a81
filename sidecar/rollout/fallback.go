package rollout

import (
	"slices"
	"time"

	"github.com/sirupsen/logrus"
)

// fallbacksFor returns the versions that may take the place of another, in order: the newest one
// that has worked, and the last good one. They decide where it fails, replace it in an automatic
// rollback, and start the sidecar if the files cannot.
func (v *Versions) fallbacksFor(of *retained) []*retained {
	active := v.routing.Load().active
	others := slices.DeleteFunc(slices.Clone(v.history), func(r *retained) bool {
		return r.hash == of.hash || !r.guard && active != nil && r == active.retained && active.quarantined.Load()
	})
	return others.fallbacks(of.since, v.settings.Probation.Window)
}

// fallbacks returns the fallbacks for a version that has followed h at a time.
func (h history) fallbacks(followed time.Time, window time.Duration) []*retained {
	last := h.active()
	switch {
	case last == nil:
		return nil
	case last.standing == trusted:
		return []*retained{last}
	}
	earlier := h[:len(h)-1].fallbacks(last.since, window)
	if last.guard && last.standing != rolledBack {
		// A later save must not bring back what could not replace this guard, which one client can
		// make fail. It is a fallback itself then.
		earlier = slices.DeleteFunc(earlier, func(r *retained) bool { return !r.guard })
		if len(earlier) == 0 || followed.Sub(last.saved) >= window {
			return []*retained{last}
		}
	}
	if last.hasWorked() {
		return append([]*retained{last}, earlier[max(0, len(earlier)-1):]...)
	}
	return earlier
}

// mayReplace reports whether a version may take the place of a guard, without an operator. Clients
// can make a script fail, and must not get past an access check by that: only another guard may,
// and only while the save is recent.
func (s *version) mayReplace(guard *retained, rules ProbationRules) bool {
	return s.isGuard() && time.Since(guard.saved) < rules.Window
}

// loadFallbacks loads those of fallbacksFor that may take the place of a version now. The caller
// uses or discards them.
func (v *Versions) loadFallbacks(of *retained) (all []*version) {
	for _, r := range v.fallbacksFor(of) {
		fallback, err := v.loaded(r)
		switch {
		case err != nil:
			v.log.WithFields(logrus.Fields{"script": r.snapshot.Name, "version": r.hash}).
				Errorf("an earlier version no longer loads, so it cannot be a fallback for the new one: %v", err)
		case of.guard && !fallback.mayReplace(of, v.settings.Probation):
			v.discard(fallback)
		default:
			all = append(all, fallback)
		}
	}
	return all
}

// replacementFor loads the first fallback of a version; nil if there is none.
func (v *Versions) replacementFor(of *retained) *version {
	all := v.loadFallbacks(of)
	if all == nil {
		return nil
	}
	v.discard(all[1:]...)
	return all[0]
}

// loaded returns a version of the history. One that is in use keeps the settings with which it has
// worked; others are loaded.
func (v *Versions) loaded(r *retained) (*version, error) {
	for _, s := range v.routing.Load().versions() {
		if s.retained == r {
			return s, nil
		}
	}
	return v.loadRetained(v.settings, r)
}

// usableFallbacks returns the fallbacks that may decide now. Each also takes the place of those
// before it, which have failed on the request.
func (r *routing) usableFallbacks() []*version {
	failed := r.versions()
	for i, fallback := range r.fallbacks {
		for _, s := range failed[:i+1] {
			if s.isGuard() && !fallback.mayReplace(s.retained, r.active.settings.Probation) {
				return r.fallbacks[:i]
			}
		}
	}
	return r.fallbacks
}
