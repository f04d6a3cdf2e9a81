package app_test

import (
	"net/http"
	"strings"
	"testing"
)

const judgingScript = `
function route(req, ctx) {
  const { errors, latency, inFlight } = ctx.clusters.two;
  if (req.path === '/load') return { respond: { body: [errors, latency > 0, inFlight].join(' ') } };
  if (errors === 1) return { cluster: 'one', rule: 'suspended' };
  return { cluster: 'two', on: { '5xx': 'one' } };
}
`

// The canary fails every request. Its own failures end its traffic, and no client notices any.
func TestAScriptSuspendsACanaryThatFails(t *testing.T) {
	t.Parallel()
	one, two := newBackend(t, "one-a"), newBackend(t, "two-a")
	two.does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) })
	s := startScript(t, judgingScript, twoClusters([]*backend{one}, []*backend{two}, seldom))
	eventually(t, "it is suspended", func() bool {
		before := two.served.Load()
		for range 20 {
			if a := s.get("/"); a.status != 200 || a.body != "one-a" {
				t.Fatalf("a client noticed: %+v", a)
			}
		}
		return two.served.Load() == before
	})
	if a := s.get("/load"); !strings.HasPrefix(a.body, "1 true 0") {
		t.Errorf("the load is %q, want only errors", a.body)
	}
}
