package proxy_test

import (
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"outrider/integration/testkit/program"
	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
)

func holds(d time.Duration) option { return policy(func(p *cluster.Policy) { p.Hold = d }) }

func TestARequestWaitsForABackendThatIsDown(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up), holds(patience))
	sc.cluster.SetState(netaddr.TCP(up.addr), cluster.Down)
	var clients sync.WaitGroup
	for range 20 {
		clients.Go(func() { expectOK(t, sc.ask(t, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello")) })
	}
	until(t, "the requests to wait", func() bool { return sc.Held() == 20 })
	if n := up.accepted(); n != 0 {
		t.Errorf("the backend that is down got %d connections", n)
	}
	sc.cluster.SetState(netaddr.TCP(up.addr), cluster.Up)
	clients.Wait()
}

func TestHeldRequestUsesTheReloadedPolicy(t *testing.T) {
	t.Parallel()
	app := newUpstream(t, func(c *far) {
		if got := c.readUntil("hello"); !strings.HasPrefix(got, "PROXY TCP") || !strings.Contains(got, "\r\nHost: new\r\n") {
			t.Errorf("the backend got %q", got)
		}
		c.write(ok)
	})
	sc := newSidecar(t, to(app), holds(patience))
	sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down)
	c := dialRaw(t, sc.addr).send(postHello)
	until(t, "the request to wait", func() bool { return sc.Held() == 1 })
	reloaded := *sc.cluster.Policy()
	reloaded.Host, reloaded.SendProxy = "new", 1
	sc.cluster.SetPolicy(&reloaded)
	sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Up)
	expectOK(t, c.response())
}

func TestHeldRequestEndsOnTimeoutOrDisconnect(t *testing.T) {
	scenario(t, func(t *testing.T) {
		sc := newSidecar(t, holds(50*time.Millisecond))
		expectFault(t, sc.ask(t, getRoot), http.StatusServiceUnavailable, "destination_unavailable")

		sc = newSidecar(t, holds(time.Hour))
		c := dialRaw(t, sc.addr).send(getRoot)
		until(t, "the request to wait", func() bool { return sc.Held() == 1 })
		c.reset()
		until(t, "the end of the exchange", func() bool { return sc.Active() == 0 })
	})
}

// A backend that restarts refuses connections for a while, or ends them without a response.
func TestRequestsSurviveTheRestartsOfASingleBackend(t *testing.T) {
	t.Parallel()
	ln := listen(t)
	addr := ln.Addr().String()
	serve := func(ln net.Listener) *http.Server {
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			_, _ = io.WriteString(w, "ok")
		})}
		go func() { _ = s.Serve(ln) }()
		return s
	}
	server := serve(ln)
	sc := newSidecar(t, at(netip.MustParseAddrPort(addr)), holds(patience), retries(0))
	var clients sync.WaitGroup
	done := make(chan struct{})
	for range 8 {
		clients.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				if a := sc.ask(t, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello"); a.StatusCode != http.StatusOK {
					t.Errorf("got %s %q", a.Status, a.body)
					return
				}
			}
		})
	}
	for range 10 {
		program.StopListening(ln)
		_ = server.Close()
		until(t, "the port to be free", func() (free bool) { // a client may have it for a moment
			var err error
			ln, err = net.Listen("tcp", addr)
			return err == nil
		})
		server = serve(ln)
		until(t, "a request to be served", func() bool { return sc.Held() == 0 })
	}
	close(done)
	clients.Wait()
	_ = server.Close()
}
