package routing

import (
	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/config"
)

// clusterView shows the clusters to scripts.
type clusterView struct{ clusters *upstream.Registry }

// Names implements scripting.Clusters.
func (v clusterView) Names() []string { return v.clusters.Current().Names }

// Health implements scripting.Clusters.
func (v clusterView) Health(name string) (healthy, total int, ok bool) {
	u := v.clusters.Current().Find(name)
	if coming := v.clusters.Pending(); u == nil && coming != nil {
		u = coming.ByName[name] // the new version of a script may route to a new cluster
	}
	if u == nil {
		return 0, 0, false
	}
	if u.Config.Cassette.Plays() {
		return 1, 1, true // the cassette is always there
	}
	return u.Usable(), u.Total(), true
}

// Load implements scripting.LoadReader.
func (v clusterView) Load(name string) scripting.ClusterLoad {
	u := v.clusters.Current().Find(name)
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
		made := cases.Cluster{Name: cl.Name}
		for _, b := range cl.Backends {
			made.Backends = append(made.Backends, b.Address())
		}
		all = append(all, made)
	}
	return all
}
