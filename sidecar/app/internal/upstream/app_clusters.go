package upstream

import (
	"maps"
	"slices"

	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
)

// IsApp reports whether a backend of the cluster is the app next to this sidecar.
func (u *Cluster) IsApp(b *cluster.Backend) bool { return u.isApp || u.isAppAddress(b.Address()) }

// OnlyApp reports whether the cluster has no backend but the app.
func (u *Cluster) OnlyApp() bool { return u.isApp }

// HasApp reports whether the app is a backend of the cluster, which may have others too.
func (u *Cluster) HasApp() bool {
	return u.isApp || slices.ContainsFunc(u.Config.Backends, func(b config.Backend) bool { return u.isAppAddress(b.Address()) })
}

// InUse returns the clusters that requests may have, including those that the last reload has removed.
func (cs *Set) InUse() []*Cluster {
	return slices.AppendSeq(slices.Collect(maps.Values(cs.ByName)), maps.Values(cs.Removed))
}
