package upstream

import (
	"maps"
	"slices"

	"outrider/sidecar/cluster"
)

// IsApp reports whether a backend of the cluster is the app next to this sidecar.
func (u *Cluster) IsApp(b *cluster.Backend) bool {
	return u.Name() == AppCluster || u.isAppAddress(b.Address())
}

// HasApp reports whether the app is a backend of the cluster, which may have others too.
func (u *Cluster) HasApp() bool {
	return u.Name() == AppCluster || slices.ContainsFunc(u.Backends(), u.IsApp)
}

// BesideApp returns the backends that are not the app.
func (u *Cluster) BesideApp() []*cluster.Backend {
	return slices.DeleteFunc(slices.Clone(u.Backends()), u.IsApp)
}

// InUse returns the clusters that requests may have, including those that the last reload has removed.
func (cs *Set) InUse() []*Cluster {
	return slices.AppendSeq(slices.Collect(maps.Values(cs.ByName)), maps.Values(cs.Removed))
}
