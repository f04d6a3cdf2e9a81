package proxy

import (
	"cmp"

	"outrider/sidecar/cluster"
)

// maxPasses limits how often a request may pass this sidecar on its way to the app. A page that is rendered on
// the server calls the app's own API with the visitor's headers, which include X-Outrider-Via.
const maxPasses = 3

// countPasses refuses a request that has passed this sidecar too often, wherever it would be routed.
func (r *Request) countPasses() error {
	if passes := r.req.Passes(r.head, r.settings.Name); passes >= maxPasses || passes > 0 && r.listener.repeatableCluster() == nil {
		return loopDetected(r.settings.publicName())
	}
	return nil
}

// checkRepeatedPass refuses to forward a request that has passed this sidecar before to a backend other than
// the app. Its subrequests may go anywhere, because a guard needs them to admit the request.
func (x *routed) checkRepeatedPass() error {
	app := x.listener.repeatableCluster()
	if app == nil || app == x.decision.Cluster || x.staysLocal() || x.client.inMemory || !x.req.PassedBy(x.head, x.settings.Name) {
		return nil
	}
	return loopDetected(x.settings.publicName())
}

// repeatableCluster returns the cluster to which maxPasses applies. It returns nil if there is no app, or if
// checkRoute has another rule against loops for the listener.
func (l *ListenerSettings) repeatableCluster() *cluster.Cluster {
	if l.Outbound != nil || l.Call || l.Service != nil {
		return nil
	}
	return cmp.Or(l.App, l.Caller)
}
