package app_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/sirupsen/logrus"
)

// listingRights responds with JSON whose parsed form takes about 5 MiB.
func listingRights(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, `{"rights":[%s{}],"path":%q}`, strings.Repeat(`{"may":"read"},`, 10000), r.URL.Path)
}

func TestCrowdReadsTwoResponsesThatEachExceedTheShareWhenParsed(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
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

// holdingHook blocks a script in console.log('hold me'), until release is closed.
type holdingHook struct{ reached, release chan struct{} }

func (holdingHook) Levels() []logrus.Level { return logrus.AllLevels }

func (h holdingHook) Fire(e *logrus.Entry) error {
	if strings.Contains(e.Message, "hold me") {
		close(h.reached)
		<-h.release
	}
	return nil
}

func TestClientGets503WhileAFallbackVersionHoldsTheRoomForParsing(t *testing.T) {
	t.Parallel()
	const script = "function route(req, ctx) { %s if (ctx.ask('two', { path: req.path }).json?.path === '/first') console.log('hold me'); return 'one' }"
	two := newBackend(t, "two")
	two.does(listingRights)
	s := startScript(t, fmt.Sprintf(script, ""), twoClusters(newBackends(t, "one"), []*backend{two}, seldom)+"limits: { buffers: 4MiB, head_timeout: 1s }\nscript: { timeout: 10s, guard: false }\n")
	c, err := s.load()
	if err != nil {
		t.Fatal(err)
	}
	version := s.Status().Script.Version
	writeFile(t, c.Script.File, fmt.Sprintf(script, "if (req.path === '/first') throw new Error('a bug');"))
	eventually(t, "the new version is active", func() bool { return s.Status().Script.Version != version })
	hook := holdingHook{make(chan struct{}), make(chan struct{})}
	s.log.logger.AddHook(hook)
	var first sync.WaitGroup
	defer first.Wait()
	defer close(hook.release)
	first.Go(func() { _, _ = s.try("/first") })
	<-hook.reached
	if a := s.get("/second"); a.status != http.StatusServiceUnavailable || !strings.Contains(a.body, "limits.buffers") {
		t.Errorf("got %d %s", a.status, a.body)
	}
}

func TestResponseThatIsTooLargeGetsItsReasonInTheLog(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 2<<20)) })
	s := startScript(t, "function route(req, ctx) { return { respond: { status: ctx.ask('two').status } } }", twoClusters(newBackends(t, "one"), []*backend{two}, seldom))
	if a := s.get("/"); a.status != http.StatusBadGateway {
		t.Errorf("got %d", a.status)
	}
	s.log.await(t, "too large", "script.body")
}
