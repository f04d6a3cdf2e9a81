package proxy_test

import (
	"testing"

	"outrider/sidecar/cluster"
)

func TestSuspectsWithMostOfTheWeightEachFailOnlyThreeRequests(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		busy := answers("HTTP/1.1 503 Busy\r\n" + lengthOf("busy"))
		a, b := newUpstream(t, busy), newUpstream(t, busy)
		sc := newSidecar(t, to(a, b, newUpstream(t, answers(ok))))
		for _, suspect := range sc.cluster.Backends()[:2] {
			sc.cluster.SetState(suspect.Addr(), cluster.Suspect)
		}
		for range 30 {
			sc.exchange(t, getRoot)
		}
		if len(a.requests()) != 3 || len(b.requests()) != 3 {
			t.Errorf("the suspects got %d and %d requests", len(a.requests()), len(b.requests()))
		}
	})
}
