package rollout

import "time"

// Judge does what Run does at each turn, for tests that expect nothing to happen.
func (v *Versions) Judge() { v.judge() }

// Backdate moves the save of the active version into the past.
func (v *Versions) Backdate(by time.Duration) {
	active := v.routing.Load().active
	active.saved = active.saved.Add(-by)
}
