package history

import (
	"fmt"
	"slices"
	"strings"

	"outrider/sidecar/admin"
	"outrider/sidecar/cluster"
)

// adviseCheck names the cure in the first of these problems, which may be nil, if all requests to a backend fail
// while its TCP check passes.
func (r *report) adviseCheck(problems ...*problem) {
	at := slices.IndexFunc(problems, func(p *problem) bool { return p != nil && !p.Over })
	if at < 0 || !r.onlyConnects {
		return
	}
	for i := range r.cluster.Backends {
		if b := &r.cluster.Backends[i]; r.failsAll(b) {
			kind, setting := r.betterCheck()
			problems[at].Details = append(problems[at].Details, fmt.Sprintf(
				"No request to backend %s succeeds, but its TCP check passes. %s would take it out: %s", r.label(b), strings.ToUpper(kind[:1])+kind[1:], setting))
			return
		}
	}
}

// betterCheck returns the check that asks the cluster's app itself, in words and as a setting. A gRPC server
// would fail an HTTP check.
func (r *report) betterCheck() (kind, setting string) {
	if sum := sumOf(r.window.Seconds); 2*sum.GRPC > sum.Requests {
		return "a gRPC check", "check: { type: grpc }"
	}
	return "an HTTP check", "check: { type: http, path: /healthz }"
}

// failsAll reports whether a backend is in rotation, and its recent requests have all failed or are overdue.
func (r *report) failsAll(b *admin.BackendStatus) bool {
	if b.State != cluster.Up.String() && b.State != cluster.Suspect.String() {
		return false
	}
	for _, seconds := range [...]int{presentSeconds, quietSeconds} { // the longer time is for rare requests
		n := r.attempts.last(r.cluster.Name, b.Address, seconds)
		if n.ended > n.failed || n.handedBack > 0 {
			return false
		}
		if b.Overdue+int(n.failed) >= minFailed {
			return true
		}
	}
	return false
}
