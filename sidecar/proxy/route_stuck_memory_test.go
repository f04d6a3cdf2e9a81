package proxy_test

import (
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/integration/testkit/poll"
	"outrider/sidecar/proxy"
)

func TestAStuckRouteThatReturnsReleasesItsMemory(t *testing.T) {
	t.Parallel()
	router, option := newSticky(t, 10*time.Millisecond)
	sc := newSidecar(t, option)
	c := dialRaw(t, sc.addr)
	expectBody(t, c.send(stuck).response(), "overdue")
	c.fin()
	router.let()
	poll.Until(t, "all memory is released", func() bool { return sc.Buffered() == 0 })
}

func TestAStuckRouteKeepsItsClientAfterItsStreamHasEnded(t *testing.T) {
	t.Parallel()
	release, seen := make(chan struct{}), make(chan string, 1)
	sc := newSidecar(t, expectsProxyHeader, trusting, routed(asked{
		limit:   10 * time.Millisecond,
		overdue: func() proxy.Decision { return says("overdue") },
		route: func(r *proxy.Request) proxy.Decision {
			if r.Path() == "/stuck" {
				<-release
				seen <- r.IP()
			}
			return says("ok")
		},
	}))
	send := func(ip, path string) {
		c := dialRaw(t, sc.addr).send("PROXY TCP4 " + ip + " 192.0.2.9 1000 80\r\n" + http2.ClientPreface)
		c.patient()
		f := &framer{t, c.nc, http2.NewFramer(c.nc, c.nc)}
		_ = f.WriteSettings()
		_ = f.head(1, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", path)
		if got := f.hear(1); got.field(":status") != "200" {
			t.Errorf("%s: %+v", path, got)
		}
		c.close()
	}
	send("192.0.2.1", "/stuck")
	for range 20 { // one of them would reuse the memory of the first stream
		send("192.0.2.2", "/")
	}
	close(release)
	if ip := heard(t, seen); ip != "192.0.2.1" {
		t.Errorf("the stuck route sees the client %q", ip)
	}
}
