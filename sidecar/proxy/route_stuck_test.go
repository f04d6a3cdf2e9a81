package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

// asked is a Router made of functions.
type asked struct {
	route   func(*proxy.Request) proxy.Decision
	limit   time.Duration
	overdue func() proxy.Decision
}

func (a asked) Route(r *proxy.Request) proxy.Decision { return a.route(r) }
func (a asked) Limit() time.Duration                  { return a.limit }
func (a asked) Overdue(*proxy.Request) proxy.Decision { return a.overdue() }

func routed(r proxy.Router) option { return func(s *setup) { s.router = r } }

func says(body string) proxy.Decision {
	return proxy.Decision{Respond: &proxy.Respond{Status: http.StatusOK, Body: body}}
}

// sticky is a Router whose Route blocks for paths that begin with /stuck, until it is
// released.
type sticky struct {
	asked
	stuck, returned atomic.Int32
	release         chan struct{}
}

func newSticky(t testing.TB, limit time.Duration) (*sticky, option) {
	s := &sticky{release: make(chan struct{})}
	s.asked = asked{limit: limit, overdue: func() proxy.Decision { return says("overdue") }, route: s.decide}
	t.Cleanup(func() {
		until(t, "the stuck routes' return", func() bool { return s.stuck.Load() == s.returned.Load() })
	})
	t.Cleanup(s.let)
	return s, routed(s)
}

func (s *sticky) decide(r *proxy.Request) proxy.Decision {
	path := r.Path()
	if !strings.HasPrefix(path, "/stuck") {
		return says("on time")
	}
	s.stuck.Add(1)
	<-s.release
	defer s.returned.Add(1)
	if r.InTime() {
		panic("a stuck route thinks that it is in time")
	}
	if r.Path() != path || r.Method() != http.MethodGet {
		panic("the request has changed under a stuck route")
	}
	return says("late")
}

// let releases the blocked calls.
func (s *sticky) let() {
	select {
	case <-s.release:
	default:
		close(s.release)
	}
}

const (
	stuck = "GET /stuck HTTP/1.1\r\nHost: a\r\n\r\n"
	free  = "GET /free HTTP/1.1\r\nHost: a\r\n\r\n"
)

func expectBody(t *testing.T, a *answer, want string) {
	t.Helper()
	if a.StatusCode != http.StatusOK || a.body != want || a.err != nil {
		t.Fatalf("got %s with body %q (%v), want %q", a.Status, a.body, a.err, want)
	}
}

func TestRequestIsAnsweredWhileItsRouteIsStuck(t *testing.T) {
	scenario(t, func(t *testing.T) {
		const limit = 50 * time.Millisecond
		router, option := newSticky(t, limit)
		sc := newSidecar(t, option)
		c := dialRaw(t, sc.addr)
		began := time.Now()
		expectBody(t, c.send(stuck).response(), "overdue")
		if took := time.Since(began); took < limit/2 {
			t.Errorf("the answer took %v, want at least %v", took, limit/2)
		}
		expectBody(t, c.send(free).response(), "on time")
		expectBody(t, c.send(stuck+free+stuck+free).response(), "overdue")
		for _, want := range []string{"on time", "overdue", "on time"} {
			expectBody(t, c.response(), want)
		}
		router.let()
		until(t, "the late returns", func() bool { return router.returned.Load() == 3 })
		for range 10 {
			expectBody(t, c.send(free).response(), "on time")
		}
		c.fin()
		c.expectEnd()
		sc.rest(t)
	})
}

func TestRequestBodyIsForwardedWhileItsRouteIsStuck(t *testing.T) {
	scenario(t, func(t *testing.T) {
		up := newUpstream(t, answers(ok))
		app := newCluster("late", cluster.Policy{Connect: patience, Response: patience, StreamIdle: patience, UpstreamIdle: patience}, up.addr)
		router, _ := newSticky(t, 50*time.Millisecond)
		router.overdue = func() proxy.Decision { return proxy.Decision{Cluster: app} }
		sc := newSidecar(t, routed(router))
		c := dialRaw(t, sc.addr)
		c.send("GET /stuck HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n")
		until(t, "a stuck route", func() bool { return router.stuck.Load() == 1 })
		c.send("3\r\ntwo\r\n0\r\n\r\n" + free)
		expectOK(t, c.response())
		expectBody(t, c.response(), "on time")
		if r := up.requests(); len(r) != 1 || r[0].body != "onetwo" || r[0].URL.Path != "/stuck" {
			t.Errorf("the upstream got %q", up.got())
		}
	})
}

// oneSpan is a span that counts its ends.
type oneSpan struct{ ended chan string }

func (oneSpan) TraceParent() string {
	return "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"
}
func (s oneSpan) BeginAttempt(summary.Attempt) string { return s.TraceParent() }
func (oneSpan) FailAttempt(string, error)             {}
func (oneSpan) Sampled() bool                         { return true }
func (s oneSpan) End(r *summary.Request, _, _ string) { s.ended <- string(r.TraceID) }

func TestARequestKeepsItsSpanWhenItsRouteIsStuck(t *testing.T) {
	t.Parallel()
	span := oneSpan{make(chan string, 1)}
	_, option := newSticky(t, 50*time.Millisecond)
	sc := newSidecar(t, option, func(s *setup) {
		s.settings.Trace = func(string, string, string) proxy.Span { return span }
	})
	expectBody(t, dialRaw(t, sc.addr).send(stuck).response(), "overdue")
	select {
	case id := <-span.ended:
		if id != "0123456789abcdef0123456789abcdef" {
			t.Errorf("the summary has the trace id %q", id)
		}
	case <-time.After(patience):
		t.Fatal("the span does not end")
	}
}

// When all slots are taken by stuck calls, further requests do not wait.
func TestManyStuckRoutesDoNotDelayLaterRequests(t *testing.T) {
	t.Parallel()
	router, option := newSticky(t, 50*time.Millisecond)
	sc := newSidecar(t, option)
	var clients sync.WaitGroup
	for range 64 {
		clients.Go(func() {
			if a := dialRaw(t, sc.addr).send(stuck).response(); a.body != "overdue" {
				t.Errorf("got %q", a.body)
			}
		})
	}
	clients.Wait()
	if n := router.stuck.Load(); n != 64 {
		t.Fatalf("%d stuck routes, want 64", n)
	}
	c := dialRaw(t, sc.addr)
	for range 100 {
		expectBody(t, c.send(stuck+free).response(), "overdue")
		expectBody(t, c.response(), "overdue")
	}
	if n := router.stuck.Load(); n != 64 {
		t.Errorf("%d stuck routes, want no more than 64", n)
	}
	router.let()
	until(t, "the late returns", func() bool { return router.returned.Load() == 64 })
	until(t, "a free slot", func() bool { return c.send(free).response().body == "on time" })
}

// The routes return at every millisecond around the limit, and so also just when the watchdog looks.
func TestARouteThatReturnsAtItsLimitIsAnsweredOnce(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const limit, clients, requests = 20 * time.Millisecond, 60, 5
		var late, inTime atomic.Int32
		router := asked{limit: limit, overdue: func() proxy.Decision { late.Add(1); return says("answer") }}
		router.route = func(r *proxy.Request) proxy.Decision {
			pause, _ := time.ParseDuration(r.RawQuery())
			if <-time.After(pause); r.InTime() {
				inTime.Add(1)
			}
			return says("answer")
		}
		sc := newSidecar(t, routed(router))
		var sending sync.WaitGroup
		for i := range clients {
			sending.Go(func() {
				c, pause := dialRaw(t, sc.addr), limit+time.Duration(i-1)*time.Millisecond
				for range requests {
					expectBody(t, c.send("GET /?"+pause.String()+" HTTP/1.1\r\nHost: a\r\n\r\n").response(), "answer")
				}
				c.fin()
				c.expectEnd()
			})
		}
		sending.Wait()
		<-time.After(time.Second) // the late routes return
		if l, n := late.Load(), inTime.Load(); l == 0 || n == 0 || l+n != clients*requests {
			t.Errorf("%d late decisions and %d in time, want some of each, and %d together", l, n, clients*requests)
		}
	})
}

func TestOverdueRequestIsDecidedByItsOriginalRouter(t *testing.T) {
	t.Parallel()
	router, option := newSticky(t, 50*time.Millisecond)
	sc := newSidecar(t, option)
	c := dialRaw(t, sc.addr).send(stuck)
	until(t, "a stuck route", func() bool { return router.stuck.Load() == 1 })
	sc.reroute(asked{
		route:   func(*proxy.Request) proxy.Decision { return says("new") },
		overdue: func() proxy.Decision { return says("not asked") },
	})
	expectBody(t, c.response(), "overdue")
	expectBody(t, c.send(stuck).response(), "new")
}

func TestRouterPanicFailsOnlyItsRequest(t *testing.T) {
	t.Parallel()
	for _, limit := range []time.Duration{0, patience} {
		hook, tapped := logged()
		router := asked{limit: limit, route: func(r *proxy.Request) proxy.Decision {
			if r.Path() == "/stuck" {
				panic("no idea")
			}
			return says("fine")
		}}
		sc := newSidecar(t, routed(router), tapped)
		c := dialRaw(t, sc.addr)
		expectFault(t, c.send(stuck).response(), http.StatusInternalServerError, "proxy_internal_error")
		expectBody(t, c.send(free).response(), "fine")
		e := hook.LastEntry()
		if e == nil || e.Data["panic"] != "no idea" || !strings.Contains(e.Data["stack"].(string), "route_stuck_test.go") {
			t.Errorf("the log says %v", e)
		}
	}
}

// A panic in a task beside the exchange ends its connections only.
func TestAPanicIsContainedToItsConnection(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.request()
		<-c.gone
	})
	sc := newSidecar(t, to(up), policy(func(p *cluster.Policy) { p.Response = 50 * time.Millisecond }), func(s *setup) {
		s.options.OnFailure = func(*cluster.Backend, proxy.Failure) { panic("evidence of nothing") }
	})
	bystander := dialRaw(t, sc.addr)
	c := dialRaw(t, sc.addr).send(getRoot)
	if rest, err := c.rest(); rest != "" || err == nil {
		t.Errorf("the client got %q (%v), want a cut", rest, err)
	}
	sc.rest(t)
	until(t, "the end of the connection", func() bool { return sc.Clients() == 1 })
	if n := sc.cluster.Backends()[0].Counters().InFlight.Load(); n != 0 {
		t.Errorf("%d requests in flight", n)
	}
	_, _ = io.Copy(io.Discard, up.conn(0).nc)
	up.conn(0).close()
	if a := bystander.send("TRACE / HTTP/1.1\r\nHost: a\r\n\r\n").response(); a.StatusCode != http.StatusMethodNotAllowed {
		t.Errorf("another client got %s", a.Status)
	}
}

func TestABusyRouteDoesNotStallOtherConnections(t *testing.T) {
	t.Parallel()
	spinning, answered := make(chan struct{}), new(atomic.Bool)
	router := asked{limit: patience, overdue: func() proxy.Decision { return says("overdue") }}
	router.route = func(r *proxy.Request) proxy.Decision {
		if r.Path() != "/stuck" {
			return says("on time")
		}
		close(spinning)
		for end := time.Now().Add(patience / 2); !answered.Load(); {
			if time.Now().After(end) {
				return says("in vain")
			}
		}
		return says("at last")
	}
	sc := newSidecar(t, routed(router))
	busy, other := dialRaw(t, sc.addr).send(stuck), dialRaw(t, sc.addr)
	<-spinning
	for range 10 {
		expectBody(t, other.send(free).response(), "on time")
	}
	answered.Store(true)
	expectBody(t, busy.response(), "at last")
}
