package app_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"outrider/sidecar/admin"
)

const mirrored = `
function route(req) {
  return { cluster: 'one', mirror: 'two', path: '/v2' + req.path, requestHeaders: { 'X-Edit': 'yes' } };
}
`

// arrived collects the requests of a backend as texts.
type arrived struct {
	mu  sync.Mutex // guards all
	all []string
}

func (a *arrived) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	a.mu.Lock()
	a.all = append(a.all, fmt.Sprint(r.Method, " ", r.URL, " ", r.Header.Get("X-Edit"), " ", r.Header.Get("X-Forwarded-For"), " ", r.Header.Get("X-Request-Id"), " ", err, " ", string(body)))
	a.mu.Unlock()
	_, _ = io.WriteString(w, "mirror")
}

func (a *arrived) list() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.all)
}

// post sends a body, of unknown length if chunked.
func post(t *testing.T, client *http.Client, url, body string, chunked bool) answer {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if chunked && body != "" {
		request.ContentLength = -1
	}
	if chunked { // else the sidecar creates one, and the copy has the same
		request.Header.Set("X-Request-Id", fmt.Sprint("id-", len(body)))
	}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer{response.StatusCode, response.Header, string(text)}
}

func TestAMirrorGetsTheSameRequestAndNoClientNotices(t *testing.T) {
	for protocol, client := range map[string]*http.Client{"HTTP/1.1": http.DefaultClient, "HTTP/2": overHTTP2(t)} {
		t.Run(protocol, func(t *testing.T) {
			one, two := newBackend(t, "one"), newBackend(t, "two")
			var first, copies arrived
			one.does(first.serve)
			two.does(copies.serve)
			s := startScript(t, mirrored, twoClusters([]*backend{one}, []*backend{two}, seldom))
			t.Cleanup(client.CloseIdleConnections)
			sent := 0
			for _, size := range []int{0, 5, 100 << 10, 900 << 10} {
				for _, chunked := range []bool{false, true} {
					if a := post(t, client, "http://"+s.addr+"/x?y=1", strings.Repeat("x", size), chunked); a.status != 200 {
						t.Errorf("%d bytes: got %d", size, a.status)
					}
					sent++
				}
			}
			eventually(t, "all copies have arrived", func() bool { return len(copies.list()) == sent })
			want, got := first.list(), copies.list()
			slices.Sort(want)
			slices.Sort(got)
			for i := range want {
				if want[i] != got[i] {
					t.Errorf("the copy is %.200s, the request was %.200s", got[i], want[i])
				}
			}
			if last := want[len(want)-1]; !strings.HasPrefix(last, "POST /v2/x?y=1 yes 127.0.0.1 id-") {
				t.Errorf("the request was %.100s", last)
			}
		})
	}
}

// mirrorOf returns the results of the only mirror.
func (s *sidecar) mirrorOf() (m admin.MirrorStatus) {
	if all := s.Status().Script.Mirrors; len(all) == 1 {
		m = all[0]
	}
	return m
}

func TestResponsesOfAMirrorThatDifferAreCountedAndShown(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v2/bad" {
			w.WriteHeader(500)
		}
	})
	page := new(status)
	s := startScript(t, mirrored, twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+withStatus, page.option)
	id := ""
	for _, path := range []string{"/good", "/bad", "/bad"} {
		request, err := http.NewRequest(http.MethodGet, "http://"+s.addr+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		id = "id-of-" + path[1:]
		request.Header.Set("X-Request-Id", id)
		if a, err := s.do(request); err != nil || a.status != 200 || a.body != "one" {
			t.Errorf("%s: got %+v, %v", path, a, err)
		}
	}
	eventually(t, "the responses are compared", func() bool { m := s.mirrorOf(); return m.Same == 1 && m.Different == 2 })
	if d := s.mirrorOf().Differences; len(d) != 1 || d[0].Status != 200 || d[0].Mirrored != 500 || d[0].Requests != 2 || d[0].Samples[0] != "GET /bad (id-of-bad)" {
		t.Errorf("differences %+v", d)
	}
	page.awaitLines(t, `outrider_script_mirrored_requests_total{cluster="two",result="different"} 2`, `outrider_script_mirrored_requests_total{cluster="two",result="same"} 1`)
	e, err := s.ExplainRecorded(id)
	if err != nil || e.Forward == nil || e.Forward.Mirror != "two" || e.Exchange == nil || e.Exchange.Mirror != "two: responded 500, not 200" {
		t.Errorf("explain: %+v, %v", e, err)
	}
	if e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/"}); err != nil || e.Forward.Mirror != "two" {
		t.Errorf("explain: %+v, %v", e, err)
	}
}

func TestHangingMirrorAffectsOnlyMirroredRequests(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	two, release := newBackend(t, "two"), make(chan struct{})
	defer close(release)
	two.does(func(http.ResponseWriter, *http.Request) { <-release })
	s := startScript(t, mirrored, twoClusters(newBackends(t, "one"), []*backend{two}, seldom+"\n    timeouts: { response: 1h }"))
	const requests, size = 400, 200 << 10
	body := strings.Repeat("x", size)
	before := liveHeap()
	for range requests {
		if a := post(t, s.client, "http://"+s.addr+"/", body, false); a.status != 200 || a.body != "one" {
			t.Fatalf("got %d %s", a.status, a.body)
		}
	}
	eventually(t, "128 copies are in progress, and the others dropped", func() bool { return s.mirrorOf().Dropped == requests-128 && s.Status().Active == 128 })
	if grown := liveHeap() - before; grown > 128*2*size+16<<20 {
		t.Errorf("memory grew by %d MiB", grown>>20)
	}
	var ended atomic.Bool
	go func() { s.end(); ended.Store(true) }()
	eventually(t, "the sidecar ends while the mirror hangs", ended.Load)
}

// The mirror shares a backend with the cluster, which must not get a request twice.
func TestACopyNeverGoesToTheBackendOfTheRequest(t *testing.T) {
	t.Parallel()
	shared, own := newBackend(t, "shared"), newBackend(t, "own")
	hold := "on_all_down: 10s"
	s := startScript(t, mirrored, twoClusters([]*backend{shared}, []*backend{shared, own}, hold))
	for i := range 20 {
		post(t, s.client, "http://"+s.addr+"/", "x", false)
		eventually(t, "the copy has arrived", func() bool { return s.mirrorOf().Same == uint64(i+1) })
	}
	if shared.served.Load() != 20 || own.served.Load() != 20 {
		t.Errorf("the shared backend got %d requests, the other %d copies", shared.served.Load(), own.served.Load())
	}
	own.die()
	post(t, s.client, "http://"+s.addr+"/", "x", false)
	eventually(t, "the copy has failed", func() bool { return s.mirrorOf().Failed == 1 })
	if shared.served.Load() != 21 {
		t.Errorf("the shared backend got %d requests, want 21", shared.served.Load())
	}
}

func TestRequestThatCannotBeMirroredIsStillForwarded(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	s := startScript(t, mirrored, twoClusters(newBackends(t, "one"), []*backend{two}, seldom))
	if a := post(t, s.client, "http://"+s.addr+"/", strings.Repeat("x", 3<<20), true); a.status != 200 {
		t.Errorf("got %d", a.status)
	}
	eventually(t, "it is counted", func() bool { return s.mirrorOf().Skipped == 1 })
	two.die()
	if a := s.get("/"); a.status != 200 {
		t.Errorf("with a dead mirror: got %d", a.status)
	}
	eventually(t, "the copy fails", func() bool { return s.mirrorOf().Failed == 1 })
	if two.served.Load() != 0 {
		t.Errorf("the mirror got %d requests", two.served.Load())
	}
}
