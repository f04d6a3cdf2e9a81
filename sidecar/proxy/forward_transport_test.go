package proxy_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/cluster"
)

// negotiating returns a sidecar with protocol auto in front of a backend with TLS.
func negotiating(t *testing.T, h http.HandlerFunc, speaks ...string) (*sidecar, *secureServer) {
	ca := newAuthority(t)
	app := newSecureServer(t, ca.certificate("app", time.Now().Add(time.Hour)), h, speaks...)
	return newSidecar(t, at(app.addr), secured("app", ca), speaking(cluster.Negotiated, "h2", "http/1.1"), retries(0)), app
}

// inGroupsOf returns a handler that responds only when n requests are waiting.
func inGroupsOf(t *testing.T, n int64) http.HandlerFunc {
	var arrived atomic.Int64
	return func(w http.ResponseWriter, r *http.Request) {
		full := (arrived.Add(1) + n - 1) / n * n
		until(t, "the other requests", func() bool { return arrived.Load() >= full })
		hello(w, r)
	}
}

func atOnce(n int, do func()) {
	var all sync.WaitGroup
	for range n {
		all.Go(do)
	}
	all.Wait()
}

func postOf(size int) string {
	return "POST / HTTP/1.1\r\nHost: a\r\n" + lengthOf(strings.Repeat("x", size))
}

// callOver sends an empty gRPC call.
func callOver(t *testing.T, c *http.Client, sc *sidecar) *http.Response {
	request := newRequest2(t, "POST", "http://"+sc.addr+"/a.B/C", nil)
	request.Header.Set("Content-Type", "application/grpc")
	response, _ := ask2(t, c, request)
	return response
}

func TestByDefaultOnlyGRPCCallsShareASession(t *testing.T) {
	t.Parallel()
	sc, app := negotiating(t, inGroupsOf(t, 10), "h2", "http/1.1")
	for range 2 { // the second round finds the sessions in the pool
		atOnce(10, func() { expectOK(t, sc.exchange(t, postHello)) })
		sc.rest(t)
	}
	if n := len(app.handshakes()); n != 10 {
		t.Errorf("10 requests at a time made %d connections", n)
	}
	client := newHTTP2Client(t)
	atOnce(10, func() { callOver(t, client, sc) })
	if n := len(app.handshakes()) - 10; n != 1 {
		t.Errorf("10 calls at a time made %d connections", n)
	}
}

func TestBurstOpensOnlyTheConnectionsThatTheStreamLimitRequires(t *testing.T) {
	t.Parallel()
	for limit, most := range map[int]int{100: 1, 20: 6, 1: 60} {
		var clients sync.Map
		together := inGroupsOf(t, 60)
		app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			clients.Store(r.RemoteAddr, true)
			together(w, r)
		}))
		app.Config.Protocols, app.Config.HTTP2 = new(http.Protocols), &http.HTTP2Config{MaxConcurrentStreams: limit}
		app.Config.Protocols.SetUnencryptedHTTP2(true)
		app.Start()
		t.Cleanup(app.Close)
		sc := newSidecar(t, at(addressOf(app)), speaking(cluster.HTTP2), retries(0))
		atOnce(60, func() { expectOK(t, sc.exchange(t, postHello)) })
		connections := 0
		for range clients.Range {
			connections++
		}
		if connections > most {
			t.Errorf("with a limit of %d streams, 60 requests used %d connections", limit, connections)
		}
	}
}

func TestABodyThatCannotBeKeptUsesHTTP1IfTheBackendOffersIt(t *testing.T) {
	t.Parallel()
	for speaks, want := range map[string]string{"h2 http/1.1": "1212", "h2": "2222", "": "1111"} {
		sc, _ := negotiating(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, r.ProtoMajor)
		}, strings.Fields(speaks)...)
		var got strings.Builder
		for _, size := range []int{1<<20 + 1, 1 << 20, 1<<20 + 1, 1} {
			got.WriteString(sc.ask(t, postOf(size)).body)
		}
		if got.String() != want {
			t.Errorf("a backend with %q got the versions %s, want %s", speaks, &got, want)
		}
	}
}

func TestARequestThatHTTP2RejectsUsesHTTP1IfThatIsHarmless(t *testing.T) {
	t.Parallel()
	required := func(f *framer, id uint32) { f.reset(id, http2.ErrCodeHTTP11Required) }
	calm := func(f *framer, id uint32) {
		_ = f.WriteGoAway(id, http2.ErrCodeEnhanceYourCalm, nil)
		_ = f.nc.(*tls.Conn).CloseWrite()
	}
	for _, c := range []struct {
		reject  func(*framer, uint32)
		request string
		want    int
	}{{required, postOf(200_000), 200}, {calm, getRoot, 200}, {calm, postHello, 502}} {
		ca, app := newAuthority(t), httptest.NewUnstartedServer(http.HandlerFunc(hello))
		app.TLS = &tls.Config{Certificates: []tls.Certificate{ca.certificate("app", time.Now().Add(time.Hour))}, NextProtos: []string{"h2", "http/1.1"}}
		app.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){"h2": func(_ *http.Server, nc *tls.Conn, _ http.Handler) {
			_, _ = io.CopyN(io.Discard, nc, int64(len(http2.ClientPreface)))
			f := &framer{t, nc, http2.NewFramer(nc, nc)}
			_ = f.WriteSettings()
			for id := range f.requests() {
				c.reject(f, id)
			}
		}}
		app.StartTLS()
		t.Cleanup(app.Close)
		var blamed failures
		sc := newSidecar(t, at(addressOf(app)), secured("app", ca), speaking(cluster.Negotiated, "h2", "http/1.1"), retries(0), blamed.option())
		if got := sc.ask(t, c.request); got.StatusCode != c.want || len(blamed.all()) > 0 {
			t.Errorf("%.10q got %s %q, and the backend is blamed for %v", c.request, got.Status, got.body, blamed.all())
		}
	}
}

func TestASessionThatIsSilentThroughATimeoutIsRetired(t *testing.T) {
	t.Parallel()
	var connections atomic.Int64
	app := frames(t, func(f *framer) {
		hangs := connections.Add(1) == 1
		for id := range f.requests() {
			if !hangs {
				f.answer(id, "ok")
			}
		}
	})
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2), policy(func(p *cluster.Policy) { p.Response = 400 * time.Millisecond }))
	until(t, "a response on another connection", func() bool { return sc.ask(t, getRoot).StatusCode == http.StatusOK })
}

func TestStalledHTTP2SessionGetsNoFurtherRequests(t *testing.T) {
	t.Parallel()
	var connections, requests atomic.Int64
	app := frames(t, func(f *framer) {
		n := connections.Add(1)
		for id := range f.requests() {
			if requests.Add(1) > 1 { // the upload is never read
				f.answer(id, fmt.Sprint(n))
			}
		}
	})
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2))
	dialRaw(t, sc.addr).send(postOf(70_000))
	until(t, "the upload", func() bool { return requests.Load() == 1 })
	c := dialRaw(t, sc.addr)
	until(t, "a response on another connection", func() bool { return c.send(getRoot).response().body == "2" })
}
