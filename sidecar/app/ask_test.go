package app_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"outrider/scripting/cases"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

const asking = `
function route(req, ctx) {
  if (req.path === '/open') return 'one';
  const may = ctx.ask('two', { path: '/may?path=' + req.path, headers: { 'X-Badge': req.headers.get('x-badge') } });
  if (may.status !== 200) return { respond: { status: 403, body: String(may.status) } };
  return { cluster: 'one', requestHeaders: { 'X-User': may.json.user, 'X-Role': may.headers['x-role'] } };
}
`

// authorizing responds as an authorization service does.
func authorizing(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("X-Badge") != "good" {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	w.Header().Set("X-Role", "admin")
	fmt.Fprintf(w, `{"user":"%s %s %s %s"}`, r.Method, r.URL, r.Header.Get("X-Forwarded-For"), r.Header.Get("X-Request-Id"))
}

// askWith sends a request with a value of X-Badge.
func (s *sidecar) askWith(client *http.Client, path, token string) answer {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+s.addr+path, strings.NewReader("body"))
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("X-Badge", token)
	request.Header.Set("X-Request-Id", "id-"+token)
	response, err := client.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return answer{response.StatusCode, response.Header, string(body)}
}

func TestScriptSendsASubrequestToAnotherCluster(t *testing.T) {
	t.Parallel()
	one, two := newBackend(t, "one"), newBackend(t, "two")
	one.does(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, r.Header.Get("X-Role")+" "+r.Header.Get("X-User")+" "+string(body))
	})
	two.does(authorizing)
	page := new(status)
	s := startScript(t, asking, twoClusters([]*backend{one}, []*backend{two}, seldom)+withStatus, page.option)
	for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		if a := s.askWith(client, "/x", "good"); a.status != 200 || a.body != "admin GET /may?path=/x 127.0.0.1 id-good body" {
			t.Errorf("%s: got %d %s", protocol, a.status, a.body)
		}
		if a := s.askWith(client, "/x", "bad"); a.status != 403 || a.body != "401" {
			t.Errorf("%s: got %d %s", protocol, a.status, a.body)
		}
	}
	page.awaitLines(t, `outrider_script_questions_total{cluster="two",result="answered"} 4`)
	e, err := s.ExplainRecorded("id-bad")
	if err != nil || len(e.Read) < 3 || e.Read[1].What != "ctx.ask('two') GET /may?path=/x" || !strings.Contains(e.Read[1].Value, `"status":401`) {
		t.Errorf("explain: %+v, %v", e, err)
	}
	before := two.served.Load()
	if e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/"}); err != nil || !strings.Contains(fmt.Sprint(e.Read), "assumed: nothing is sent") || two.served.Load() != before {
		t.Errorf("explain of a request that is not sent: %+v, %v", e, err)
	}
	two.die()
	if a := s.askWith(s.client, "/x", "good"); a.status != 403 || a.body != "502" && a.body != "503" {
		t.Errorf("with a dead cluster: got %d %s", a.status, a.body)
	}
}

func TestReplayAndShadowSendNoSubrequests(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(authorizing)
	next := filepath.Join(t.TempDir(), "next.js")
	writeFile(t, next, strings.Replace(asking, "cluster: 'one'", "cluster: 'two'", 1))
	s := startScript(t, asking, twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+fmt.Sprintf("script: { shadow: { file: %q, sample: 100%% } }\n", next))
	eventually(t, "the shadow runs", func() bool { shadow := s.Status().Script.Shadow; return shadow != nil && shadow.Version != "" })
	s.askWith(s.client, "/x", "good")
	eventually(t, "the shadow has decided", func() bool {
		m := s.Status().Script.Shadow.Moves
		return len(m) == 1 && m[0].From == "one" && m[0].To == "two"
	})
	entries, c := s.recorded()
	if r, err := app.ReplayDecisions(c, c.Script.File, slices.Values(entries)); err != nil || r.Moves.Moved+r.Moves.Unknown != 0 {
		t.Errorf("replay: %+v, %v", r, err)
	}
	if row, left := cases.RowOf(&entries[0], nil); row.Replies["two"] == "" {
		t.Errorf("the row is %+v, without %v", row, left)
	}
	if two.served.Load() != 1 {
		t.Errorf("%d questions were sent, want 1", two.served.Load())
	}
}

// A cluster that does not answer keeps only the requests waiting for which it was asked, and a part of these.
func TestHangingSharedSubrequestDoesNotDelayOtherRequests(t *testing.T) {
	t.Parallel()
	two, hang := newBackend(t, "two"), make(chan struct{})
	release := sync.OnceFunc(func() { close(hang) })
	two.does(func(http.ResponseWriter, *http.Request) { <-hang })
	s := startScript(t, asking, twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+"limits: { buffers: 16MiB }\n")
	t.Cleanup(release) // before the sidecar ends
	const clients, room = 300, 16 << 20 / 4 / (48 << 10)
	var waiting sync.WaitGroup
	var refused atomic.Int64
	for range clients {
		waiting.Go(func() {
			if a, err := s.try("/x"); err == nil && a.status == 403 && a.body == "503" {
				refused.Add(1)
			}
		})
	}
	eventually(t, "the questions take a quarter of the memory", func() bool { return refused.Load() == clients-room && two.served.Load() == room })
	for range 20 {
		if a := s.get("/open"); a.status != 200 {
			t.Errorf("another request got %d", a.status)
		}
	}
	release()
	waiting.Wait()
}

func TestFallbackVersionCanSendASubrequest(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(authorizing)
	s := startScript(t, asking, twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+noGuard)
	c, err := s.load()
	if err != nil {
		t.Fatal(err)
	}
	version := s.Status().Script.Version
	writeFile(t, c.Script.File, "function route(req) { if (req.headers.get('x-badge')) throw new Error('a bug'); return 'one' }")
	eventually(t, "the new version is active", func() bool { return s.Status().Script.Version != version })
	if a := s.askWith(s.client, "/x", "good"); a.status != 200 || two.served.Load() != 1 {
		t.Errorf("got %d %s after %d questions", a.status, a.body, two.served.Load())
	}
}

func TestSubrequestIsCancelledWhenItsClientDisconnects(t *testing.T) {
	t.Parallel()
	two, release := newBackend(t, "two"), make(chan struct{})
	defer close(release)
	two.does(func(http.ResponseWriter, *http.Request) { <-release })
	s := startScript(t, asking, twoClusters(newBackends(t, "one"), []*backend{two}, seldom))
	w := dial(t, s)
	if _, err := io.WriteString(w.conn, "GET /x HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the question is asked", func() bool { return two.served.Load() == 1 })
	_ = w.conn.Close()
	eventually(t, "the request has ended", func() bool { return s.Status().Active == 0 })
}

// The tables of the example cannot give its two subrequests different responses.
func TestPolicyExampleAdmitsOnlyIfBothServersAgree(t *testing.T) {
	t.Parallel()
	script, err := filepath.Abs("../../scripts/examples/policy.ts")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(script)
	if err != nil {
		t.Fatal(err)
	}
	script = filepath.Join(t.TempDir(), "route.ts")
	writeFile(t, script, strings.ReplaceAll(string(source), "TWO_KEY", "BACKEND_TOKEN"))
	two := newBackend(t, "two")
	s := start(t, twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+fmt.Sprintf("script: { file: %q, secrets: [BACKEND_TOKEN] }\n", script))
	s.awaitReady()
	const active, allowed, down = `{"active":true,"aud":["mail","shop"],"sub":"ann"}`, `{"result":true}`, "down"
	for _, c := range []struct {
		introspection, policy string
		want                  int
	}{
		{active, allowed, 200}, {active, `{"result":false}`, 403}, {`{"active":false}`, allowed, 401},
		{`{"active":true,"sub":"ann"}`, allowed, 401},
		{down, allowed, 503}, {"<html>", allowed, 503}, {"null", allowed, 503},
		{active, down, 503}, {active, "true", 503}, {active, `{"result":"false"}`, 503},
	} {
		two.does(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			response := map[string]string{
				"POST /oauth2/introspect application/x-www-form-urlencoded token=a%2Bb":                         c.introspection,
				`POST /v1/data/shop/allow application/json {"input":{"user":"ann","method":"GET","path":"/x"}}`: c.policy,
			}[fmt.Sprintf("%s %s %s %s", r.Method, r.URL, r.Header.Get("Content-Type"), body)]
			if response == down {
				panic(http.ErrAbortHandler)
			}
			_, _ = io.WriteString(w, response)
		})
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.addr+"/x", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer a+b")
		if a, err := s.do(request); err != nil || a.status != c.want {
			t.Errorf("%s, %s: got %d %s, want %d; %v", c.introspection, c.policy, a.status, a.body, c.want, err)
		}
	}
}
