package app_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// listingRights responds with JSON whose parsed form takes about 5 MiB.
func listingRights(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, `{"rights":[%s{}],"path":%q}`, strings.Repeat(`{"may":"read"},`, 10000), r.URL.Path)
}

func TestCrowdReadsTwoResponsesThatEachExceedTheShareWhenParsed(t *testing.T) {
	const script = `function route(req, ctx) {
  const path = end => ctx.ask('two', { path: req.path + end }).json.path;
  return { respond: { body: path('a') + path('b') } };
}`
	two := newBackend(t, "two")
	two.does(listingRights)
	s := startScript(t, script, twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+"limits: { buffers: 4MiB, head_timeout: 1m }\n")
	var clients sync.WaitGroup
	for i := range 8 {
		clients.Go(func() {
			if a, err := s.try(fmt.Sprint("/", i)); err != nil || a.body != fmt.Sprintf("/%da/%[1]db", i) {
				t.Errorf("client %d got %d %s, %v", i, a.status, a.body, err)
			}
		})
	}
	clients.Wait()
}

func TestClientGets503IfNoRoomComesForAResponse(t *testing.T) {
	const script = "function route(req, ctx) { try { ctx.ask('two'); ctx.ask('one') } finally { return { respond: { status: 200 } } } }"
	one, two, hang := newBackend(t, "one"), newBackend(t, "two"), make(chan struct{})
	one.does(func(http.ResponseWriter, *http.Request) { <-hang })
	two.does(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, strings.Repeat("x", 1<<20)) })
	s := startScript(t, script, twoClusters([]*backend{one}, []*backend{two}, seldom)+"limits: { buffers: 2MiB, head_timeout: 1s }\n")
	var first sync.WaitGroup
	defer first.Wait()
	defer close(hang)
	first.Go(func() { _, _ = s.try("/") })
	eventually(t, "the first request holds its response", func() bool { return one.served.Load() == 1 })
	if a := s.get("/"); a.status != http.StatusServiceUnavailable || a.header.Get("Retry-After") == "" || !strings.Contains(a.body, "limits.buffers") {
		t.Errorf("got %d %s", a.status, a.body)
	}
}
