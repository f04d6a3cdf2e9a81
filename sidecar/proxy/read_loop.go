package proxy

import (
	"cmp"
	"fmt"
	"net/http"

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

// maxSelfCalls limits the requests that a program has sent to itself through this sidecar and
// that are in progress. Server-side rendering needs a few at a time; a program that answers
// each request with another one to itself needs any number.
const maxSelfCalls = 64

// beginSelfCall counts a request that returns to the program that sent it.
func (x *routed) beginSelfCall(to *cluster.Cluster) error {
	if x.server.selfCalls.Add(1) > maxSelfCalls {
		x.server.selfCalls.Add(-1)
		return endlessCalls(to.Name())
	}
	x.selfCall = true
	return nil
}

func (x *routed) endSelfCall() {
	x.selfCall = false
	x.server.selfCalls.Add(-1)
}

func endlessCalls(name string) *Fault {
	return &Fault{
		Status: http.StatusLoopDetected, Type: "proxy_loop_detected",
		Detail: fmt.Sprintf("the app is calling itself: %d of its requests to cluster %s are in progress, and each seems to cause another one; the script should send them elsewhere", maxSelfCalls, name),
	}
}
