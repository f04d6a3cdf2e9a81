package routing

import (
	"cmp"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/config"
)

// clusterView shows the clusters of one configuration to a version of the script.
type clusterView struct {
	own      *upstream.Set
	registry *upstream.Registry
}

// find returns the cluster of this name, or nil. A reload can change the clusters of the view, but it
// cannot add or remove any.
func (v *clusterView) find(name string) *upstream.Cluster {
	u := v.own.ByName[name]
	if now := v.registry.Current(); u != nil && now != v.own {
		return cmp.Or(now.ByName[name], u)
	}
	return u
}

// Names implements scripting.Clusters.
func (v *clusterView) Names() []string { return v.own.Names }

// Health implements scripting.Clusters.
func (v *clusterView) Health(name string) (healthy, total int, ok bool) {
	u := v.find(name)
	if u == nil {
		return 0, 0, false
	}
	if u.Config.NeedsNoBackend() {
		return 1, 1, true // the folder or the cassette counts as one backend
	}
	return u.Usable(), u.Total(), true
}

// Load implements scripting.LiveClusters.
func (v *clusterView) Load(name string) scripting.ClusterLoad {
	u := v.find(name)
	if u == nil {
		return scripting.ClusterLoad{}
	}
	l := u.Cluster.Load()
	return scripting.ClusterLoad{Errors: l.Errors, Latency: l.Latency.Seconds(), InFlight: l.InFlight}
}

// ClustersOf returns the clusters of a configuration as tests of the script see them.
func ClustersOf(c *config.Config) []cases.Cluster {
	var all []cases.Cluster
	for _, cl := range c.Clusters {
		made := cases.Cluster{Name: cl.Name, TriesWhenDown: cl.OnAllDown == config.OnAllDownTry, IsFolder: cl.Folder != "" && cl.PHP == nil}
		for _, b := range cl.Backends {
			made.Backends = append(made.Backends, b.Address())
		}
		if cl.NeedsNoBackend() && made.Backends == nil { // see Health
			made.Backends = []string{cmp.Or(cl.Folder, cl.Cassette.File)}
		}
		all = append(all, made)
	}
	return all
}
