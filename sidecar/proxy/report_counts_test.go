package proxy_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
)

func TestOnlyServerErrorsOfGRPCCountAgainstTheBackend(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]uint64{"0": 0, "5": 0, "13": 1} {
		sc := beforeFrames(t, func(f *framer, id uint32) {
			_ = f.head(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", code)
		})
		f := openFrames(t, sc.addr)
		f.beginCall(1, true)
		f.hear(1)
		sc.rest(t)
		if got := sc.cluster.Backends()[0].Counters().ServerErrors.Load(); got != want {
			t.Errorf("grpc-status %s counts as %d server errors, want %d", code, got, want)
		}
	}
}

func TestARetriedResponseCountsAsOneError(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		subscenario(t, fmt.Sprint(status), func(t *testing.T) {
			bad := newUpstream(t, answers(fmt.Sprintf("HTTP/1.1 %d No\r\n", status)+lengthOf("")))
			sc := newSidecar(t, to(bad, newUpstream(t, answers(ok))), retryOn(status))
			until(t, "a retry", func() bool {
				expectOK(t, sc.ask(t, getRoot))
				return bad.accepted() > 0
			})
			c := sc.cluster.Backends()[0].Counters()
			if server, other := c.ServerErrors.Load(), c.RetriedOther.Load(); server+other != 1 {
				t.Errorf("it counts as %d server errors and %d others", server, other)
			}
		})
	}
}

func TestOnSuccessIsOptionalAndHearsOnlyOfBackendsOnTrial(t *testing.T) {
	t.Parallel()
	var successes atomic.Int32
	for _, onSuccess := range []func(*cluster.Backend){nil, func(*cluster.Backend) { successes.Add(1) }} {
		up := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(up), func(s *setup) { s.options.OnSuccess = onSuccess })
		expectOK(t, sc.ask(t, getRoot))
		sc.cluster.SetState(netaddr.TCP(up.addr), cluster.Trial)
		expectOK(t, sc.ask(t, getRoot))
	}
	if n := successes.Load(); n != 1 {
		t.Errorf("OnSuccess was called %d times, want once", n)
	}
}
