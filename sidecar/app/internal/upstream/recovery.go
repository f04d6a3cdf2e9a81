package upstream

import (
	"slices"

	"outrider/sidecar/cluster"
)

// FindBackend looks for a backend of c that has begun to work since the last check or lookup, for a
// request that has none. It returns a channel for each search, which is closed when c has the result.
func (r *Registry) FindBackend(c *cluster.Cluster, tried *cluster.Tried) (searches []<-chan struct{}) {
	u := r.Current().ByName[c.Name()]
	if u == nil || u.Cluster != c {
		return nil
	}
	isLeft := func(b *cluster.Backend) bool {
		state := b.State()
		return state != cluster.Down && state != cluster.Pending && !tried.Has(b)
	}
	stranded := func() bool { return !slices.ContainsFunc(c.Backends(), isLeft) }
	if done := u.resolver.LookUpForOutage(stranded); done != nil {
		searches = append(searches, done)
	}
	for _, b := range c.Backends() {
		mayBeBack := u.startedByOthers || u.hasTCPListener && b.State() == cluster.Down
		if !mayBeBack || tried.Has(b) {
			continue
		}
		if done := r.Monitor.CheckStarting(keyOf(b)); done != nil {
			searches = append(searches, done)
		}
	}
	return searches
}

// CheckStartingApp checks the app ahead of schedule, if others start it and it has refused connections.
func (r *Registry) CheckStartingApp() {
	if u := r.Current().ByName[AppCluster]; u != nil && u.startedByOthers {
		for _, b := range u.Backends() {
			r.Monitor.CheckStarting(keyOf(b))
		}
	}
}
