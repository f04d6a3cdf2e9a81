package rollout

import "time"

// Judge does what Supervise does at each turn, for tests that expect nothing to happen.
func (v *Versions) Judge() { v.judge() }

// Backdate moves the replacement of all earlier versions into the past.
func (v *Versions) Backdate(by time.Duration) {
	v.changing.Lock()
	defer v.changing.Unlock()
	for _, r := range v.history[:len(v.history)-1] {
		r.replaced = r.replaced.Add(-by)
	}
	v.renew(v.routing.Load().active)
}
