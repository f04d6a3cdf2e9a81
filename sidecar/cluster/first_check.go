package cluster

import "slices"

// AwaitsFirstCheck reports whether Pick chooses no backend only because of Policy.FirstCheck: all that are
// not down have yet to pass a check.
func (c *Cluster) AwaitsFirstCheck() bool { return c.rotation.Load().unchecked }

// withoutPending returns a rotation that chooses no Pending backend. If only such backends are left, they
// still count as usable, because requests wait for them.
func (r *rotation) withoutPending() *rotation {
	if r.usable == 0 || slices.ContainsFunc(r.members, func(b *Backend) bool { return b.latestState().isActive() }) {
		return r
	}
	return &rotation{members: r.members, usable: r.usable, unchecked: true}
}
