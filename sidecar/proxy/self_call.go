package proxy

import (
	"fmt"
	"net/http"

	"outrider/sidecar/cluster"
)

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
