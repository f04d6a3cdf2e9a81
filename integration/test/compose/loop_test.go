//go:build integration

package compose_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestLoopOfSidecarsGets508(t *testing.T) {
	parallel(t)
	s := newShop(t, override(t, `
services:
  sidecar-a: { environment: { OUTRIDER_CLUSTERS__TWO__BACKENDS: "pair-b:6188" } }
  sidecar-b: { environment: { OUTRIDER_CLUSTERS__TWO__BACKENDS: "pair-a:6188" } }
`))
	s.backends--
	s.open()
	for range 100 {
		if a := ask(s.at("a", "/")); a.status != http.StatusLoopDetected || a.why == "" {
			t.Errorf("a request that comes back is answered %v", a)
		}
		if a := ask(s.at("a", "/one/")); !a.fine() {
			t.Errorf("one that does not is answered %v", a)
		}
	}
	s.eventually("the loop is in the log", func() bool { return strings.Contains(s.logs("sidecar-a"), "leads back to this sidecar") })
}
