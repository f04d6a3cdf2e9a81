package rollout

import (
	"slices"
	"time"

	"github.com/sirupsen/logrus"
)

// A fallback is a loaded version that may decide where the active one fails.
type fallback struct {
	*version

	until time.Time // see retained.fallbackUntil
}

// loadFallbacks loads the fallbacks of the history's active version. The caller holds changing, and uses
// or discards them. A version in use is taken as it is if its configuration fits.
func (v *Versions) loadFallbacks(fits func(*Configuration) bool) (all []fallback) {
	if v.config.Settings.isDeclaredGuard() {
		return nil
	}
	window := v.config.Settings.Probation.Window
	for _, r := range v.history.fallbacks(time.Now(), window) {
		if s := v.unlessUnlisted(v.standIn(r, fits)); s != nil {
			all = append(all, fallback{s, r.fallbackUntil(window)})
		}
	}
	return all
}

// loadRestorable loads the version that history.restorable returns; nil if there is none. The caller
// holds changing, and uses or discards it.
func (v *Versions) loadRestorable(proven *retained) *version {
	if r := v.history.restorable(time.Now(), v.config.Settings.Probation.Window, proven); r != nil && !v.config.Settings.isDeclaredGuard() {
		return v.standIn(r, v.isCurrent)
	}
	return nil
}

// isCurrent reports whether a version behaves with this configuration as with the current one.
func (v *Versions) isCurrent(c *Configuration) bool { return same(c.Settings, v.config.Settings) }

// hasNoRemovedCluster reports whether all clusters of a configuration are still in use.
func (v *Versions) hasNoRemovedCluster(c *Configuration) bool {
	return !slices.ContainsFunc(c.Clusters.Names(), func(name string) bool { return !hasCluster(v.config.Clusters, name) })
}

// standIn returns an earlier version: the one in use if its configuration fits, else one with the current
// configuration. It returns nil if the version cannot take the place of the active one with that.
func (v *Versions) standIn(r *retained, fits func(*Configuration) bool) *version {
	for _, s := range v.routing.Load().versions() {
		if s.retained == r && fits(s.config) {
			return s
		}
	}
	wasGuard := r.guard
	s, err := v.loadRetained(v.config, r)
	if err != nil {
		v.log.WithFields(logrus.Fields{"script": r.snapshot.Name, "version": r.hash}).
			Errorf("an earlier version no longer loads, so it cannot be a fallback for the new one: %v", err)
		return nil
	}
	if r.guard = wasGuard || s.isGuard(); r.guard != s.isGuard() { // its check depended on the old configuration
		v.retire(s)
		return nil
	}
	return s
}

// unlessUnlisted returns an earlier version, or discards it and returns nil if it is a guard that names an unlisted
// variable which the active version does not lack. s may be nil.
func (v *Versions) unlessUnlisted(s *version) *version {
	if s != nil && s.isGuard() && s.newlyUnlisted(v.routing.Load().active) != nil {
		v.discard(s)
		return nil
	}
	return s
}

// usableFallbacks returns the fallbacks whose time is not over.
func (r *routing) usableFallbacks() []fallback {
	now := time.Now()
	return slices.DeleteFunc(slices.Clone(r.fallbacks), func(f fallback) bool { return hasEnded(f.until, now) })
}
