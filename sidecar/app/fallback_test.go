package app_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// saveScript replaces the script, and waits until the new version is active.
func (s *sidecar) saveScript(script string) {
	s.t.Helper()
	before := s.Status().Script
	writeFile(s.t, before.File, script)
	eventually(s.t, "the new version is active", func() bool { return s.Status().Script.Version != before.Version })
}

func (s *sidecar) put(path, body string) answer {
	s.t.Helper()
	request, _ := http.NewRequestWithContext(s.t.Context(), http.MethodPut, "http://"+s.addr+path, strings.NewReader(body))
	a, err := s.do(request)
	if err != nil {
		s.t.Error(err)
	}
	return a
}

const neverRollBack = "script: { guard: false, record: 0, body: 16KiB, rollback: { error_rate: 100%, window: 1h } }\n"

func TestAFallbackReadsTheBodyAsIfItRanAlone(t *testing.T) {
	t.Parallel()
	s := startEchoing(t, byModel, neverRollBack)
	var file strings.Builder
	for i := range 20000 {
		fmt.Fprintln(&file, i)
	}
	for _, first := range []string{"", "req.json;"} {
		s.saveScript("function route(req) { " + first + " if (req.method === 'PUT') throw 1; return 'one'; }")
		for body, want := range map[string]string{file.String(): "one", `{"model":"gpt-5"}`: "two"} {
			if a := s.put("/", body); a.body != body || a.header.Get("X-Backend") != want {
				t.Errorf("after %q, %.20q got %d from %q with %d bytes", first, body, a.status, a.header.Get("X-Backend"), len(a.body))
			}
		}
		if a := s.put("/", "["+file.String()); a.status != http.StatusRequestEntityTooLarge {
			t.Errorf("after %q, a large list got %d", first, a.status)
		}
	}
}

func TestAFallbackGetsTheResponseToItsOwnSubrequest(t *testing.T) {
	t.Parallel()
	auth := newBackend(t, "auth")
	auth.does(authorizing)
	s := startScript(t, asking, twoClusters(newBackends(t, "one"), []*backend{auth}, seldom)+neverRollBack)
	s.saveScript(strings.NewReplacer("X-Badge", "X-Bagde", "!== 200", "=== 403").Replace(asking))
	for badge, want := range map[string]int{"good": http.StatusOK, "bad": http.StatusForbidden} {
		if a := s.askWith(s.client, "/", badge); a.status != want {
			t.Errorf("a %s badge got %d", badge, a.status)
		}
	}
}

func TestFailingGuardFailsClosedDespiteADefaultCluster(t *testing.T) {
	t.Parallel()
	s, _ := scripted(t, asking, "default_cluster: one\n")
	if a := s.askWith(s.client, "/", strings.Repeat("x", 17000)); a.status != http.StatusInternalServerError {
		t.Errorf("got %d %s", a.status, a.body)
	}
	if now := s.Status().Script; now.OnError != "fail" || now.Guard == "" {
		t.Errorf("the status is %+v", now)
	}
	if hint := s.log.await(t, "the routing script failed").fields["hint"]; !strings.Contains(fmt.Sprint(hint), "script.guard: false") {
		t.Errorf("the log has the hint %v", hint)
	}
}

func TestBodyParsingWaitsForMemory(t *testing.T) {
	t.Parallel()
	s := startEchoing(t, byModel, "limits: { buffers: 16MiB, head_timeout: 1m }\n")
	numbers := func(n int) string { return "[" + strings.Repeat("1,", n) + "1]" }
	var clients sync.WaitGroup
	for range 6 {
		clients.Go(func() {
			if a := s.put("/", numbers(100000)); a.status != http.StatusOK {
				t.Errorf("a body that fits alone got %d %.200s", a.status, a.body)
			}
		})
	}
	clients.Wait()
	if a := s.put("/", numbers(200000)); a.status != http.StatusRequestEntityTooLarge || !strings.Contains(a.body, "limits.buffers") {
		t.Errorf("a body that never fits got %d %.200s", a.status, a.body)
	}
}
