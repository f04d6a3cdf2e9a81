package proxy

import (
	"slices"
	"time"

	"outrider/sidecar/cluster"
)

// awaitRecovery is for a request that has no backend, although one may work already: an app that has
// just begun to listen, or a new address of a name. It waits until Options.OnNoBackend has found
// out, once per request, and reserves a place on a backend; nil if there is none.
func (x *forwarding) awaitRecovery(c *cluster.Cluster) *cluster.Backend {
	find := x.server.options.OnNoBackend
	if find == nil || x.searched || x.isCopy || x.tape.hasFallback() || x.tried.Full() || c.Pause() != nil {
		return nil
	}
	x.searched = true
	searches := find(c, &x.tried)
	if len(searches) == 0 {
		return x.pick(c) // the search may have just succeeded
	}
	limit := time.NewTimer(x.capTimeout(cluster.OutageWait))
	defer limit.Stop()
	for {
		changed := c.Changed()
		if b := x.pick(c); b != nil {
			return b
		}
		var ended <-chan struct{}
		if len(searches) > 0 {
			ended = searches[0]
		} else if !slices.ContainsFunc(c.Backends(), x.awaitsFirstCheck) {
			return x.pick(c)
		}
		select {
		case <-changed:
		case <-ended:
			searches = searches[1:]
		case <-limit.C:
			return x.pick(c)
		}
	}
}

// awaitsFirstCheck reports whether b may take the request as soon as it has been checked.
func (x *forwarding) awaitsFirstCheck(b *cluster.Backend) bool {
	return b.State() == cluster.Pending && !x.tried.Has(b)
}

// replacementFor reserves a place on the backend that replaces b, which has accepted no connection;
// nil if there is none. Sending the request there multiplies no load, so it counts as no retry.
func (x *forwarding) replacementFor(b *cluster.Backend) *cluster.Backend {
	c := x.decision.Cluster
	other := x.pick(c)
	if other == nil {
		return x.awaitRecovery(c)
	}
	if c.Has(b) {
		other.Release(false)
		return nil
	}
	return other
}

// alternativeTo reserves a place on another backend while the connection to b is slow to come about; nil
// if there is none. A request that belongs to b moves only if b has left the cluster.
func (x *forwarding) alternativeTo(b *cluster.Backend) *cluster.Backend {
	c := x.decision.Cluster
	belongs := x.isKeyed() || x.session.exists || x.client.dedicated != nil
	if belongs && c.Usable() > 1 && c.Has(b) {
		return nil
	}
	other := x.alternative(c)
	if other != nil && belongs && c.Has(b) {
		other.Release(false)
		return nil
	}
	return other
}

// alternative reserves a place on a backend that was not tried yet; nil if there is none. The last
// usable address may be that of a host that has vanished, and refuses nothing.
func (x *forwarding) alternative(c *cluster.Cluster) *cluster.Backend {
	switch usable := c.Usable(); {
	case usable > 1:
		return x.pick(c)
	case usable == 0 && x.policy.TryWhenAllDown:
		return nil
	}
	searched := x.searched
	b := x.awaitRecovery(c)
	x.searched = searched // if the connection fails in the end, DNS may know more by then
	return b
}
