package app_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

const twoProviders = `
function route(req) {
  return { cluster: 'one', on: { 429: { cluster: 'two', rule: 'spare' }, '5xx': 'two' } };
}
`

// A provider refuses every second request.
func TestNoClientNoticesAProviderThatRefusesRequests(t *testing.T) {
	t.Parallel()
	const requests, clients = 200, 20
	page := new(status)
	var asked atomic.Int64
	one, two := newBackend(t, "one-a"), newBackend(t, "two-a")
	one.does(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if asked.Add(1)%2 == 0 {
			http.Error(w, "slow down", http.StatusTooManyRequests)
			return
		}
		_, _ = io.WriteString(w, "question?")
	})
	two.does(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	s := startScript(t, twoProviders, twoClusters([]*backend{one}, []*backend{two}, seldom)+withStatus, page.option)
	two.served.Store(0)

	for name, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		var tasks sync.WaitGroup
		two.served.Store(0)
		for range clients {
			tasks.Go(func() {
				for range requests / clients {
					response, err := client.Post("http://"+s.addr+"/chat", "text/plain", strings.NewReader("question?"))
					if err != nil {
						t.Errorf("%s: %v", name, err)
						return
					}
					body, err := io.ReadAll(response.Body)
					_ = response.Body.Close()
					if response.StatusCode != http.StatusOK || string(body) != "question?" || err != nil {
						t.Errorf("%s: got %d %q, %v", name, response.StatusCode, body, err)
					}
				}
			})
		}
		tasks.Wait()
		if n := two.served.Load(); n != requests/2 {
			t.Errorf("%s: the other provider got %d requests, want %d", name, n, requests/2)
		}
	}
	page.awaitLines(t, `outrider_script_reactions_total{response="429",result="done"} 200`, `outrider_rule_requests_total{rule="spare"} 200`)
}

func TestRecordedRequestIncludesItsSecondDecision(t *testing.T) {
	t.Parallel()
	one, two := newBackend(t, "one-a"), newBackend(t, "two-a")
	one.does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(429) })
	s := startScript(t, twoProviders, twoClusters([]*backend{one}, []*backend{two}, seldom))
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.addr+"/", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("X-Request-Id", "known")
	if a, err := s.do(request); err != nil || a.body != "two-a" {
		t.Fatalf("%+v, %v", a, err)
	}
	eventually(t, "it is recorded", func() bool { e, err := s.ExplainRecorded("known"); return err == nil && e.Exchange != nil })
	e, err := s.ExplainRecorded("known")
	if err != nil {
		t.Fatal(err)
	}
	if e.Cluster != "one" || e.On != "429: two, 5xx: two" || len(e.Exchange.Attempts) != 2 ||
		!strings.Contains(e.Exchange.Attempts[0].Failure, "status 429, for which the router has another decision") || e.Exchange.Backend != two.addr {
		t.Errorf("%+v %+v", e, e.Exchange)
	}
}
