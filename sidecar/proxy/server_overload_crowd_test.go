package proxy_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"outrider/sidecar/proxy"
)

// The memory limit of 1 MiB has room for some 40 idle TLS connections; further clients
// displace those that have been idle for longest.
func TestIdleTLSClientsAreEvictedAtTheMemoryLimit(t *testing.T) {
	defer func(before string) { *transport = before }(*transport)
	*transport = "tls"
	sc := newSidecar(t, to(newUpstream(t, answers(ok))), limited(func(l *proxy.Limits) { l.Memory = 2 << 20 }))
	for range 100 {
		until(t, "one of them to have waited for long enough", func() bool {
			c := dialRaw(t, sc.addr) // stays open
			return !c.refusesHandshake() && c.send(getRoot).response().StatusCode == http.StatusOK
		})
	}
	if n := sc.Clients(); n > 45 {
		t.Errorf("there are %d clients", n)
	}
	if sc.Counts().Evicted == 0 {
		t.Error("none was closed for the others")
	}
}

// In fake time, the whole crowd has connected before the first of its requests has waited for too long.
func TestACrowdIsHeldAtOnceAndEachOfItsClientsGetsAResponse(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const crowd, wait = 500, 3 * time.Second
		letGo := make(chan struct{})
		sc := newSidecar(t, to(newWaiting(t, letGo)), func(s *setup) {
			s.cleartext = true // so many TLS connections would not fit
			s.settings.Limits.Memory, s.settings.Limits.HeadTimeout = 4<<20, wait
		})
		var all []*client
		for range crowd {
			all = append(all, dialRaw(t, sc.addr).send(getRoot))
		}
		if synctest.Wait(); sc.Clients() != crowd {
			t.Fatalf("the sidecar holds %d of %d clients", sc.Clients(), crowd)
		}
		<-time.After(2 * wait)
		close(letGo)
		got := map[int]int{}
		for _, c := range all {
			got[c.response().StatusCode]++
		}
		if len(got) != 2 || got[http.StatusOK] == 0 || got[http.StatusServiceUnavailable] == 0 {
			t.Errorf("the statuses are %v, want 200 and 503", got)
		}
	})
}
