package combined

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// An app that calls its own public address copies viaHeader from its visitor's request. The sidecar lets such a
// request pass maxPasses times, and only on its way to the app.
const (
	viaHeader = "X-Outrider-Via"
	maxPasses = 3
)

// comeBack makes the request one that has already passed the sidecar, and that is meant for a cluster.
func (r *request) comeBack(passes int, cluster string) {
	r.passes, r.cluster = passes, cluster
	if passes >= maxPasses && r.isRepeatedPass() {
		r.stopWith(http.StatusLoopDetected)
	}
}

// isRepeatedPass reports whether the request comes back to a listener that counts passes.
func (r *request) isRepeatedPass() bool { return r.passes > 0 && r.usesPublicListener() }

// expectPasses completes the expectation after all choices are drawn.
func (r *request) expectPasses() {
	if !r.isRepeatedPass() {
		return
	}
	fromFolder := r.isFile && r.divertedTo == ""
	if !fromFolder && cmp.Or(r.divertedTo, r.cluster) != "app" {
		r.stopWith(http.StatusLoopDetected)
		if r.exceedsMaxBody() { // either reason may come first
			r.allowed = append(r.allowed, http.StatusLoopDetected)
		}
	}
	if r.reacts && (r.disturbed || r.backend.status != http.StatusOK) {
		r.allow(http.StatusLoopDetected)
	}
}

// learnName finds the name by which the sidecar recognizes a request. It is random, so only a backend can tell.
func (tr *traffic) learnName(bystander *request) {
	x := tr.begin(bystander, "for the sidecar's name")
	tr.sendAlone(x)
	arrivals := x.arrived()
	if len(arrivals) == 0 {
		tr.t.Fatalf("no backend got the request\n%v", x)
	}
	names := arrivals[0].via()
	tr.sidecarName = names[len(names)-1]
}

// via returns the names in the first line of viaHeader, which is all that many apps copy.
func (a arrival) via() []string { return strings.Split(a.header.Get(viaHeader), ", ") }

func repeatedPassIsCounted(x *exchange) error {
	for _, a := range x.arrived() {
		switch {
		case !x.isRepeatedPass() || a.cluster == "mirror":
		case a.cluster != "app":
			return fmt.Errorf("cluster %s got it", a.cluster)
		case !slices.Equal(a.via(), slices.Repeat(x.via[:1], x.passes+1)):
			return fmt.Errorf("after %d earlier passes, the app got %s %q", x.passes, viaHeader, a.via())
		}
	}
	return nil
}
