package proxy_test

import (
	"net/http"
	"testing"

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
