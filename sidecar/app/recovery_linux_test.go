package app_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/app"
	"outrider/sidecar/cluster"
)

// postsSucceed sends POSTs at the same time, and fails the test unless the backend of this name serves
// them. It reports false if a busy machine has used up the time that a request waits.
func (s *sidecar) postsSucceed(n int, name string) bool {
	var clients sync.WaitGroup
	var late atomic.Bool
	for range n {
		clients.Go(func() {
			request, _ := http.NewRequest(http.MethodPost, "http://"+s.addr, strings.NewReader("x"))
			began := time.Now()
			switch a, err := s.do(request); {
			case err == nil && a.body == name:
			case err == nil && time.Since(began) >= cluster.OutageWait/2:
				late.Store(true)
			default:
				s.t.Errorf("%d %q, %v; want a response of %s", a.status, a.body, err, name)
			}
		})
	}
	clients.Wait()
	return !late.Load()
}

func TestAnAppThatListensGetsTheFirstRequests(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{
		seldom, "check: { type: http, path: /, interval: 1h }", "check: { type: 'off' }", seldom + ", passive: { failures: 1 }",
	} {
		t.Run(settings, func(t *testing.T) {
			t.Parallel()
			own := newBackend(t, "app")
			own.die()
			s := start(t, fmt.Sprintf("app: %q\nclusters: { app: { %s } }\n", own.addr, settings))
			s.awaitReady() // without the app: it may start only after that
			for range 3 {  // a start, and restarts
				eventually(t, "the first requests are served", func() bool {
					own.die()
					eventually(t, "the app is out", func() bool { return s.get("/").status == http.StatusServiceUnavailable })
					own.revive()
					return s.postsSucceed(8, "app")
				})
			}
		})
	}
}

func TestAnAppThatWarmsUpGetsRequestsOnceItsCheckWouldPass(t *testing.T) {
	t.Parallel()
	own := newBackend(t, "app")
	var warm atomic.Bool
	own.does(func(w http.ResponseWriter, r *http.Request) {
		if !warm.Load() && r.URL.Path == "/healthz" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, "app")
	})
	own.die()
	s := start(t, fmt.Sprintf("app: %q\nclusters: { app: { check: { type: http, path: /healthz, interval: 1h } } }\n", own.addr))
	s.awaitState(own, "down")
	own.revive()
	eventually(t, "a check has reached the app", func() bool {
		if a := s.get("/"); a.status != http.StatusServiceUnavailable {
			t.Fatalf("an app that fails its check got a request: %d", a.status)
		}
		return own.served.Load() > 1
	})
	warm.Store(true)
	eventually(t, "the app gets requests", func() bool { return s.postsSucceed(8, "app") })
}

// headless is the DNS of a headless Service.
type headless struct {
	port    uint16
	addrs   atomic.Pointer[[]netip.Addr]
	lookups atomic.Int64
}

func (h *headless) names(pods ...*backend) {
	var addrs []netip.Addr
	for _, b := range pods {
		addrs = append(addrs, netip.MustParseAddrPort(b.addr).Addr())
	}
	h.addrs.Store(&addrs)
}

func (h *headless) LookupNetIP(_ context.Context, network, _ string) ([]netip.Addr, error) {
	if network != "ip4" {
		return nil, nil
	}
	h.lookups.Add(1)
	return *h.addrs.Load(), nil
}

func (h *headless) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	var targets []*net.SRV
	for _, addr := range *h.addrs.Load() {
		targets = append(targets, &net.SRV{Target: addr.String() + ".pods.test.", Port: h.port})
	}
	return "", targets, nil
}

func TestStatusSaysWhyAClusterHasNoAddress(t *testing.T) {
	t.Parallel()
	dns, pod := new(headless), newBackend(t, "pod")
	dns.names()
	s := start(t, "clusters: { orders: { backends: ['orders.test:1'], check: { type: 'off' } } }\n", func(o *app.Options) { o.Lookup = dns })
	s.awaitReady()
	if c := s.Status().Clusters[0]; c.Reason != "lookup orders.test: no addresses" {
		t.Errorf("the reason is %q", c.Reason)
	}
	dns.names(pod)
	eventually(t, "an address replaces the reason", func() bool { c := s.Status().Clusters[0]; return c.Total == 1 && c.Reason == "" })
}

func TestATCPConnectionReachesAnAppThatHasJustBegunToListen(t *testing.T) {
	t.Parallel()
	own := newBackend(t, "app")
	s := start(t, fmt.Sprintf("app: %q\nlisten: [{ name: in, address: '127.0.0.1:0', protocol: tcp, cluster: app }]\nclusters: { app: { %s } }\n", own.addr, seldom))
	eventually(t, "the first connection is served", func() bool {
		own.die()
		eventually(t, "the app is out", func() bool { _, _ = s.try("/"); return s.state(own) == "down" })
		own.revive()
		began := time.Now()
		_, err := s.try("/")
		if err != nil && time.Since(began) < cluster.OutageWait/2 {
			t.Fatal(err)
		}
		return err == nil
	})
}
