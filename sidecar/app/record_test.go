package app_test

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

const byFirstSegment = "function route(req) { const to = req.path.split('/')[1]; return { cluster: to === 'one' ? to : 'two', rule: req.path }; }\n"

// explainAll waits until so many requests with an id have a result, and returns them, the top-level one first.
func (s *sidecar) explainAll(id string, results int) (all []admin.Explanation) {
	s.t.Helper()
	eventually(s.t, fmt.Sprintf("%d results for %s", results, id), func() bool {
		e, err := s.ExplainRecorded(id)
		if err != nil {
			return false
		}
		all = append([]admin.Explanation{*e}, e.Further...)
		n := e.Omitted
		for i := range all {
			if all[i].Exchange != nil {
				n++
			}
		}
		return n == results
	})
	return all
}

func describe(all []admin.Explanation) string {
	var lines []string
	for _, e := range all {
		line := fmt.Sprintf("rule %s to %s", e.Rule, e.Cluster)
		if x := e.Exchange; x != nil {
			line += fmt.Sprintf(": %s, %d", e.Request, x.Status)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func TestEachRequestWithTheSameIDHasItsOwnDecisionAndResult(t *testing.T) {
	t.Parallel()
	app, stock, proceed := newBackend(t, "app"), newBackend(t, "stock"), make(chan struct{})
	stock.does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInsufficientStorage) })
	app.does(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-proceed:
		case <-r.Context().Done():
		}
		w.WriteHeader(http.StatusBadGateway)
	})
	s := startScript(t, byFirstSegment, twoClusters([]*backend{app}, []*backend{stock}, seldom)+withAdmin)
	id := [2]string{"X-Request-Id", "order-7"}
	s.send("GET /one/buy", "X-Request-Id: order-7\r\n\r\n")
	eventually(t, "the app has the request", func() bool { return app.served.Load() == 1 })
	s.ask("/two/tea", id)
	if got, want := describe(s.explainAll("order-7", 1)), "rule /two/tea to two: GET /two/tea, 507; rule /one/buy to one"; got != want {
		t.Errorf("while the first is in progress: %s\nwant %s", got, want)
	}
	close(proceed)
	if got, want := describe(s.explainAll("order-7", 2)), "rule /one/buy to one: GET /one/buy, 502; rule /two/tea to two: GET /two/tea, 507"; got != want {
		t.Errorf("in the end: %s\nwant %s", got, want)
	}

	if _, err := s.AddOverride(t.Context(), &admin.Override{Decision: []byte(`{"respond":{"status":418}}`)}); err != nil {
		t.Fatal(err)
	}
	s.ask("/two/cup", id)
	if e := s.explainAll("order-7", 3)[0]; e.Exchange.Status != 418 || e.Read != nil || e.Rule != "" {
		t.Errorf("a request that the script has not seen has the decision %+v", e)
	}
}

func TestAnIDThatIsSentEveryTimeExplainsTheLastHundredRequests(t *testing.T) {
	t.Parallel()
	s := start(t, twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom))
	s.awaitReady()
	for range 103 {
		s.ask("/one/", [2]string{"X-Request-Id", "fixed"})
	}
	if all := s.explainAll("fixed", 103); len(all) != 100 || all[0].Omitted != 3 {
		t.Errorf("%d are explained, %d omitted", len(all), all[0].Omitted)
	}
}

func TestHealthChecksDisplaceNeitherARequestNorItsDecision(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	one[0].does(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })
	s := startScript(t, byFirstSegment, twoClusters(one, newBackends(t, "two-a"), seldom)+withAdmin+"script: { record: 3 }\n")
	s.ask("/one/buy", [2]string{"X-Request-Id", "real"})
	for range 4 {
		s.ask("/one/ready", [2]string{"User-Agent", "kube-probe/1.31"})
		s.ask("/one/ready", [2]string{"User-Agent", "outrider-check"})
		s.ask("/healthz") // as from Docker or HAProxy
	}
	s.awaitIdle()
	s.ask("/healthz", [2]string{"X-Request-Id", "check"})
	for _, id := range []string{"real", "check"} {
		if e := s.explainAll(id, 1)[0]; len(e.Read) == 0 {
			t.Errorf("%s is explained without its decision: %+v", id, e)
		}
	}

	client := admin.Client{Address: strings.Split(s.Dashboard(), "/")[2], Token: "open-sesame"}
	if got, err := client.Requests(t.Context(), url.Values{"path": {"/one/buy"}, "count": {"1"}}); err != nil || got.Error != "" {
		t.Errorf("an assertion on the request gives %+v: %v", got, err)
	}
	if got, err := client.Requests(t.Context(), url.Values{"path": {"/one/ready"}, "count": {"1"}}); err == nil || !strings.Contains(err.Error(), "script.record") {
		t.Errorf("an assertion on checks that are lost gives %+v: %v", got, err)
	}
}
