package app_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

const laboratory = `
function route(req) {
  if (req.path === '/script') return { respond: { status: 418 } };
  if (req.path.startsWith('/on/')) return { cluster: 'one', rule: 'with a second choice', on: { 503: 'two' } };
  if (req.path === '/limited') return { cluster: 'one', requestHeaders: { 'X-From': 'script', 'X-Kept': 'yes' } };
  return req.path.startsWith('/two/') ? 'two' : 'one';
}
`

// startLab runs a sidecar that allows overrides, with a backend for each of its two clusters.
func startLab(t *testing.T, more string) *sidecar {
	t.Helper()
	return startScript(t, laboratory, twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom)+"dev: true\n"+more)
}

// override adds an override as POST /overrides does, and returns its state.
func (s *sidecar) override(text string) admin.OverrideStatus {
	s.t.Helper()
	added, err := s.tryOverride(text)
	if err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
	return added
}

func (s *sidecar) tryOverride(text string) (admin.OverrideStatus, error) {
	var o admin.Override
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return admin.OverrideStatus{}, err
	}
	return s.AddOverride(s.t.Context(), &o)
}

// with sends a request with a header field.
func (s *sidecar) with(client *http.Client, path, name, value string) (answer, error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+s.addr+path, http.NoBody)
	if err != nil {
		return answer{}, err
	}
	request.Header.Set(name, value)
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	return answer{response.StatusCode, response.Header, string(body)}, err
}

func TestFiftyConcurrentTestsWithTheirOwnFaultsDoNotAffectEachOther(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	var tests sync.WaitGroup
	for i := range 50 {
		tests.Go(func() {
			status, id := 400+i, fmt.Sprint(i)
			if _, err := s.tryOverride(fmt.Sprintf(`{"match": {"cluster": "one", "headers": {"x-test": %q}}, "respond": {"status": %d, "body": %[1]q}, "times": 3}`, id, status)); err != nil {
				t.Error(err)
				return
			}
			for n := range 5 {
				a, err := s.with(s.client, "/", "X-Test", id)
				want, body := status, id
				if n >= 3 {
					want, body = 200, "one-a"
				}
				if err != nil || a.status != want || a.body != body {
					t.Errorf("test %s, request %d: %d %q, want %d: %v", id, n, a.status, a.body, want, err)
				}
			}
		})
	}
	tests.Wait()
	if left := s.Overrides(); left != nil {
		t.Errorf("left: %+v", left)
	}
}

func TestTheNumberOfRequestsIsExactUnderConcurrency(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	for _, match := range []string{`{"cluster": "one"}`, `{"path": "/x*"}`} {
		s.override(`{"match": ` + match + `, "respond": {"status": 503}, "times": 37}`)
		var requests sync.WaitGroup
		var failed atomic.Int64
		for range 20 {
			requests.Go(func() {
				for range 10 {
					if a, err := s.try("/x"); err != nil || a.status == 503 {
						failed.Add(1)
					}
				}
			})
		}
		requests.Wait()
		if failed.Load() != 37 {
			t.Errorf("%s: %d requests failed, want 37", match, failed.Load())
		}
	}
}

func TestAnOverrideAppliesToTheNextRequestOnAnOpenConnection(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	for name, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		for _, want := range []int{200, 503, 200} {
			if want == 503 {
				s.override(`{"respond": {"status": 503}}`)
			} else if _, err := s.RemoveOverrides(0); err != nil {
				t.Fatal(err)
			}
			if a, err := s.with(client, "/", "X-A", "b"); err != nil || a.status != want {
				t.Errorf("%s: %d, want %d: %v", name, a.status, want, err)
			}
		}
	}
}

func TestTheNewestOverrideThatMatchesChangesTheDecision(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	one := newBackend(t, "laptop")
	one.does(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, "laptop ", r.URL, " ", r.Header.Get("X-From"), r.Header.Get("X-Kept"))
	})
	for _, row := range []struct{ override, path, want string }{
		{`{"respond": {"status": 404, "body": "none"}}`, "/", "404 none"},
		{`{"match": {"cluster": "two"}, "respond": {"status": 404}}`, "/", "200 one-a"},
		{`{"match": {"cluster": "two"}, "respond": {"status": 404}}`, "/two/", "404 "},
		{`{"match": {"method": "post"}, "respond": {"status": 404}}`, "/", "200 one-a"},
		{`{"match": {"method": "get", "path": "/pay/*"}, "respond": {"status": 404}}`, "/pay/1", "404 "},
		{`{"match": {"path": "/pay/*"}, "respond": {"status": 404}}`, "/pays/1", "200 one-a"},
		{`{"match": {"headers": {"accept-encoding": "*"}}, "respond": {"status": 404}}`, "/", "404 "},
		{`{"match": {"headers": {"accept": "*"}}, "respond": {"status": 404}}`, "/", "200 one-a"},
		{`{"cluster": "two"}`, "/", "200 two-a"},
		{`{"cluster": "two"}`, "/script", "200 two-a"},
		{`{"match": {"cluster": "one"}, "cluster": "two"}`, "/script", "418 "},
		{`{"match": {"cluster": "one"}, "to": "` + one.addr + `"}`, "/a?b=c", "200 laptop /a?b=c "},
		{`{"match": {"cluster": "one"}, "to": "` + one.addr + `"}`, "/two/", "200 two-a"},
		{`{"to": "` + one.addr + `"}`, "/script", "418 "},
		{`{"to": "` + one.addr + `", "path": "/b", "requestHeaders": {"x-from": "test"}}`, "/limited", "200 laptop /b testyes"},
		{`{"to": "` + one.addr + `", "requestHeaders": {"X-Kept": null}}`, "/limited", "200 laptop /limited script"},
	} {
		added := s.override(row.override)
		a := s.get(row.path)
		if got := fmt.Sprintf("%d %s", a.status, a.body); got != row.want {
			t.Errorf("%s: GET %s got %q, want %q", row.override, row.path, got, row.want)
		}
		if _, err := s.RemoveOverrides(added.ID); err != nil {
			t.Error(err)
		}
	}
	s.override(`{"respond": {"status": 501}}`)
	s.override(`{"respond": {"status": 502}, "times": 1}`)
	if first, second := s.get("/").status, s.get("/").status; first != 502 || second != 501 {
		t.Errorf("got %d and %d, want the newest first", first, second)
	}
}

func TestTheScriptReactsToTheStatusOfAnOverriddenCluster(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	s.override(`{"match": {"cluster": "one"}, "respond": {"status": 503}}`)
	if a := s.get("/on/a"); a.status != 200 || a.body != "two-a" {
		t.Errorf("got %d %s, want the second choice", a.status, a.body)
	}
	s.override(`{"match": {"cluster": "two"}, "respond": {"status": 502}}`)
	if a := s.get("/on/b"); a.status != 502 {
		t.Errorf("got %d, want the response in place of the second choice", a.status)
	}
	var all []admin.TappedRequest
	eventually(t, "both are recorded", func() bool {
		all, _ = s.Requests(0)
		return len(all) == 2
	})
	if all[0].Override != "override 1" || all[1].Override != "override 1; override 2" {
		t.Errorf("%+v", all)
	}
}

func TestAnOverrideBreaksConnections(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	s.override(`{"match": {"path": "/pay/*"}, "fault": {"reset": true}}`)
	if _, err := s.with(s.client, "/pay/1", "X-A", "b"); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want a reset connection", err)
	}
	s.override(`{"match": {"path": "/pay/*"}, "fault": {"cut": 3}}`)
	if a, err := s.with(s.client, "/pay/1", "X-A", "b"); err == nil || a.body != "one" {
		t.Errorf("got %q and %v, want three bytes and an error", a.body, err)
	}
	if a := s.get("/paid"); a.status != 200 {
		t.Errorf("another path: %d", a.status)
	}
}

func TestALimitOfAnOverrideRefusesFurtherRequests(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	s.override(`{"match": {"cluster": "one"}, "limit": {"rate": "1/h"}, "responseHeaders": {"X-Test": "7"}}`)
	if a := s.get("/"); a.status != 200 || a.header.Get("X-Test") != "7" {
		t.Errorf("the first one: %d %v", a.status, a.header)
	}
	if a := s.get("/"); a.status != 429 || a.header.Get("Retry-After") == "" {
		t.Errorf("the second one: %d %v", a.status, a.header)
	}
}

func TestRequestsToAnotherAddressShareConnectionsUntilTheOverrideEnds(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	laptop := newBackend(t, "laptop")
	_, port, _ := strings.Cut(laptop.addr, ":")
	added := s.override(`{"match": {"headers": {"x-dev": "ann"}}, "to": "localhost:` + port + `"}`)
	for range 5 {
		if a, err := s.with(s.client, "/", "X-Dev", "ann"); err != nil || a.body != "laptop" {
			t.Fatalf("%+v, %v", a, err)
		}
		if a := s.get("/"); a.body != "one-a" {
			t.Fatalf("a request of another developer went to %s", a.body)
		}
	}
	if n := laptop.connections(); n != 1 {
		t.Errorf("%d connections for 5 requests", n)
	}
	laptop.die()
	if a, err := s.with(s.client, "/", "X-Dev", "ann"); err != nil || a.status != 502 && a.status != 503 {
		t.Errorf("without the laptop: %+v, %v", a, err)
	}
	if _, err := s.RemoveOverrides(added.ID); err != nil {
		t.Fatal(err)
	}
	if a, err := s.with(s.client, "/", "X-Dev", "ann"); err != nil || a.body != "one-a" {
		t.Errorf("after its end: %+v, %v", a, err)
	}
}

func TestEveryReportNamesTheOverride(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "access.log")
	s := startLab(t, "log: { access: { mode: all, file: '"+log+"' } }\n")
	s.override(`{"match": {"cluster": "one", "headers": {"authorization": "hunter2"}}, "fault": {"delay": "1ms"}, "times": 2}`)
	if status := s.Status().Overrides; len(status) != 1 || status[0].Name != "override 1, 2 of 2 left" || strings.Contains(fmt.Sprint(status), "hunter2") {
		t.Errorf("status: %+v", status)
	}
	e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/", Headers: [][2]string{{"Authorization", "hunter2"}}})
	if err != nil || e.Override != "override 1, 2 of 2 left" || !strings.HasSuffix(e.Then, "override 1, 2 of 2 left: delay 1ms") {
		t.Errorf("what would happen: %+v, %v", e, err)
	}
	if e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/"}); err != nil || e.Override != "" {
		t.Errorf("to a request that does not match: %+v, %v", e, err)
	}
	request, _ := http.NewRequest(http.MethodGet, "http://"+s.addr+"/", http.NoBody)
	request.Header = http.Header{"Authorization": {"hunter2"}, "X-Outrider-Explain": {"1"}, "X-Request-Id": {"mine"}}
	a, err := s.do(request)
	if err != nil || !strings.Contains(a.header.Get("X-Outrider-Explain"), `override="override 1, 1 of 2 left"`) {
		t.Errorf("the response: %+v, %v", a, err)
	}
	eventually(t, "the request is recorded", func() bool {
		e, err = s.ExplainRecorded("mine")
		return err == nil && e.Exchange != nil
	})
	if e.Override != "override 1, 1 of 2 left" || e.Exchange.Detail != "injected by override 1: delay 1ms" {
		t.Errorf("what has happened: %+v %+v", e, e.Exchange)
	}
	eventually(t, "the access log names it", func() bool {
		text, err := os.ReadFile(log)
		return err == nil && strings.Contains(string(text), `"override":"override 1, 1 of 2 left"`)
	})
	for _, l := range s.log.all() {
		if strings.Contains(fmt.Sprint(l.fields), "hunter2") {
			t.Errorf("the log has the value of a header: %v", l)
		}
	}
}

func TestAnOverrideThatMatchedNothingIsReportedWhenItEnds(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		s := startLab(t, "")
		s.override(`{"match": {"cluster": "one"}, "respond": {"status": 503}, "for": "1ms"}`)
		l := s.log.await(t, "an override has ended without matching any request")
		if l.fields["override"] != 1 || l.fields["match"] != "cluster one" || l.fields["reason"] != "its time is over" {
			t.Errorf("%v", l.fields)
		}
		if a := s.get("/"); a.status != 200 {
			t.Errorf("it still applies: %d", a.status)
		}
		if ended, err := s.RemoveOverrides(1); err != nil || ended != nil {
			t.Errorf("removing it again: %v, %v", ended, err)
		}
		if _, err := s.RemoveOverrides(2); err == nil {
			t.Error("an override that never existed could be removed")
		}
	})
}

func TestAReloadThatForbidsOverridesEndsThem(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	s.override(`{"respond": {"status": 503}}`)
	s.write(strings.Replace(s.text(), "dev: true", "dev: false", 1))
	if err := s.Reload(t.Context(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	if s.MayOverride() || s.Overrides() != nil || s.get("/").status != 200 {
		t.Errorf("they still apply: %+v", s.Overrides())
	}
	if _, err := s.tryOverride(`{"respond": {"status": 503}}`); err == nil {
		t.Error("another one could be added")
	}
}

func TestAListenerWithAFixedClusterHasOverridesToo(t *testing.T) {
	t.Parallel()
	s := start(t, "listen: [{ name: main, address: '127.0.0.1:0', cluster: two }]\nadmin: { listen: '', overrides: true }\n"+twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom))
	s.override(`{"match": {"cluster": "two"}, "respond": {"status": 503}, "times": 1}`)
	if first, second := s.get("/").status, s.get("/").status; first != 503 || second != 200 {
		t.Errorf("got %d and %d, want 503 and 200", first, second)
	}
}

func TestAnOverrideAppliesAlsoWhenTheScriptIsTooSlow(t *testing.T) {
	s := startScript(t, "function route(req) { while (req.path === '/slow'); return 'one'; }",
		twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom)+"dev: true\nscript: { timeout: 50ms, on_error: two }\n")
	s.override(`{"match": {"cluster": "two"}, "respond": {"status": 404}, "times": 2}`)
	for _, want := range []int{404, 404, 200} {
		if a := s.get("/slow"); a.status != want {
			t.Errorf("%d %s, want %d", a.status, a.body, want)
		}
	}
}

func TestInvalidOverridesAreExplained(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	for text, words := range map[string]string{
		`{}`:                                   "this override has no effect",
		`{"match": {"cluster": "noe"}}`:        `there is no cluster "noe"; did you mean "one"?`,
		`{"cluster": "other"}`:                 `there is no cluster "other"; there are one, two`,
		`{"match": {"path": "pay"}}`:           "does not begin with a slash",
		`{"match": {"headers": {"a b": "c"}}}`: "is not a valid header name",
		`{"status": 503}`:                      "write { respond: { status, headers, body } }",
		`{"respond": {"status": 99}}`:          "expected a whole number from 200 to 599",
		`{"respond": {}, "path": "/"}`:         "respond and path are mutually exclusive",
		`{"respond": {}, "to": "a:1"}`:         "respond and to are mutually exclusive",
		`{"fault": {"delay": "soon"}}`:         "fault.delay",
		`{"requestHeaders": {"Host": null}}`:   "removes Host",
		`{"on": {"503": "two"}}`:               "on is only available in routing scripts",
		`{"to": "laptop"}`:                     "write host:port",
		`{"to": "http://laptop:1"}`:            "without TLS",
		`{"to": "no-such-name.invalid:1"}`:     "cannot resolve no-such-name.invalid:1",
		`{"respond": {}, "times": -1}`:         "times is -1",
		`{"respond": {}, "for": "48h"}`:        "the limit is 24h0m0s",
	} {
		if _, err := s.tryOverride(text); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v, want %q", text, err, words)
		}
	}
	if s.Overrides() != nil {
		t.Errorf("active: %+v", s.Overrides())
	}
	for range 1000 {
		s.override(`{"match": {"path": "/never"}, "respond": {}}`)
	}
	if _, err := s.tryOverride(`{"respond": {}}`); err == nil || !strings.Contains(err.Error(), "limit of 1000 overrides") {
		t.Errorf("one more: %v", err)
	}
}

func TestClearedRequestsAreForgotten(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	count := func() int {
		all, err := s.Requests(0)
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	s.get("/a")
	eventually(t, "it is recorded", func() bool { return count() == 1 })
	s.ClearRequests()
	if count() != 0 {
		t.Errorf("%d are left", count())
	}
	s.get("/b")
	eventually(t, "the next one is recorded", func() bool { return count() == 1 })
}

var _ admin.Sidecar = (*app.App)(nil)

func TestHealthCheckUsesUpOnlyAnOverrideThatNamesItsPath(t *testing.T) {
	t.Parallel()
	for match, want := range map[string][2]int{`{}`: {200, 503}, `{"cluster": "one", "path": "/*"}`: {200, 503}, `{"path": "/health*"}`: {503, 200}} {
		s := startLab(t, "")
		s.override(`{"match": ` + match + `, "respond": {"status": 503}, "times": 1}`)
		if got := [2]int{s.get("/healthz").status, s.get("/cart").status}; got != want {
			t.Errorf("with %s, the health check and the test get %v", match, got)
		}
	}
}

func TestOverridesTakeAnEighthOfTheMemory(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		override    string
		least, most int
	}{
		"small ones": {`{"match": {"path": "/a", "headers": {"x-test": "7"}}, "respond": {"status": 503}}`, 1000, 1000},
		"bodies":     {`{"respond": {"status": 200, "body": "` + strings.Repeat("x", 64<<10) + `"}}`, 100, 128},
		"conditions": {`{"match": {"json": {"a": "` + strings.Repeat("x", 512<<10) + `"}}, "respond": {"status": 200}}`, 12, 16},
	} {
		s := start(t, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+"dev: true\n", func(o *app.Options) { o.Memory = 64 << 20 })
		s.log.logger.SetOutput(io.Discard)
		var err error
		for err == nil {
			_, err = s.tryOverride(row.override)
		}
		if n := len(s.Overrides()); n < row.least || n > row.most || !strings.Contains(err.Error(), "outrider override --clear") {
			t.Errorf("%s: after %d: %v", name, n, err)
		}
		if _, err := s.RemoveOverrides(1); err != nil {
			t.Fatal(err)
		}
		s.override(row.override)
	}
}
