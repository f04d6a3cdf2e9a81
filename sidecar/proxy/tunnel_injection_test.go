package proxy_test

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/proxy"
)

// injector is a TCP listener with an open connection, and one injection for all of them.
type injector struct {
	*sidecar
	backend *upstream
	client  *client
	lines   book
	now     atomic.Pointer[proxy.Injection]
}

func newInjector(t *testing.T, options ...option) *injector {
	t.Parallel()
	in := &injector{backend: newUpstream(t, greets("hi"))}
	in.sidecar = newSidecar(t, append(options, overTCP, to(in.backend), in.lines.option(), func(s *setup) {
		s.options.Inject = func(_ *proxy.Request, d *proxy.Decision) {
			if d.Inject = in.now.Load(); d.Inject != nil && !d.Inject.Until.IsZero() && !time.Now().Before(d.Inject.Until) {
				d.Inject = nil
			}
		}
	})...)
	in.reroute(asked{route: func(*proxy.Request) proxy.Decision { return proxy.Decision{Cluster: in.cluster, Inject: in.now.Load()} }})
	in.client = dialRaw(t, in.addr)
	in.client.expect("hi")
	return in
}

func (in *injector) set(i *proxy.Injection) {
	in.now.Store(i)
	in.ReviewTunnels()
}

func (in *injector) awaitCount(t *testing.T, kind string, n uint64) {
	t.Helper()
	until(t, kind+" is counted", func() bool { return in.Counts().Injections[kind] >= n })
}

func TestADelayHoldsTheBackendsBytesAndItsFINInOrder(t *testing.T) {
	in := newInjector(t)
	const delay = 100 * time.Millisecond
	in.set(&proxy.Injection{Delay: delay, Jitter: delay, Cut: -1})
	began := time.Now()
	for i, word := range []string{"one", "two", "three"} {
		in.client.send(word)
		in.awaitCount(t, "delay", uint64(i+1))
	}
	in.client.fin()
	in.client.expect("onetwothree")
	if took := time.Since(began); took < delay {
		t.Errorf("the bytes were held for %v", took)
	}
	in.client.expectEnd()
}

func TestConnectionsThatHoldBytesAreResetBeforeMemoryRunsOut(t *testing.T) {
	var less proxy.Settings
	in := newInjector(t, func(s *setup) { less = s.settings })
	clients := make([]*client, 20)
	for i := range clients {
		clients[i] = dialRaw(t, in.addr)
		clients[i].expect("hi")
	}
	in.set(&proxy.Injection{Delay: time.Hour, Cut: -1})
	for i, c := range clients {
		c.send("held")
		in.awaitCount(t, "delay", uint64(i+1))
	}
	less.Limits.Memory = 100 << 10
	in.Set(&less)
	in.client.send("one more")
	in.client.expectReset()
	in.set(nil)
	clients[0].expect("held")
}

func TestHeldBytesArriveWhenTheInjectionEnds(t *testing.T) {
	t.Parallel()
	for name, i := range map[string]*proxy.Injection{"delay": {Delay: never, Cut: -1}, "rate": {Rate: 1, Cut: -1}, "hang": {Hang: true, Cut: -1}} {
		t.Run(name, func(t *testing.T) {
			in := newInjector(t)
			in.set(i)
			idle, long := in.Buffered(), strings.Repeat("0123456789", 300_000)
			go in.client.write(long)
			until(t, "the line is full", func() bool { return in.Buffered() >= idle+1<<20-16<<10 })
			if held := in.Buffered() - idle; held > 1<<20+128<<10 {
				t.Errorf("%d bytes are held", held)
			}
			in.set(nil)
			in.client.expect(long)
			in.client.close()
			until(t, "all memory is released", func() bool { return in.Buffered() == 0 })
		})
	}
}

func TestAnInjectionEndsByItselfWhenItsTimeIsOver(t *testing.T) {
	in := newInjector(t)
	end := time.Now().Add(200 * time.Millisecond)
	in.set(&proxy.Injection{Hang: true, Cut: -1, Until: end})
	in.client.send("ping").expect("ping")
	if time.Now().Before(end) {
		t.Error("bytes have passed during the hang")
	}
}

func TestInjectedRateThrottlesTheBackendsBytes(t *testing.T) {
	in := newInjector(t)
	in.set(&proxy.Injection{Rate: 10_000, Cut: -1})
	began, text := time.Now(), strings.Repeat("x", 3000)
	in.client.send(text).expect(text)
	if took := time.Since(began); took < 200*time.Millisecond {
		t.Errorf("3,000 bytes took %v", took)
	}
}

func TestInjectedCutCountsBytesFromItsActivation(t *testing.T) {
	in := newInjector(t)
	in.set(&proxy.Injection{Cut: 5})
	in.client.send("abc").expect("abc")
	if rest, _ := in.client.send("defgh").rest(); rest != "de" {
		t.Errorf("the client got %q after abc", rest)
	}
	in.backend.conn(0).expectGone()
	if got := in.lines.await(t, 1)[0]; got.end != "proxy/tunnel" || got.sent != 7 {
		t.Errorf("got %+v", got)
	}
}

func TestAResetEndsSilentConnectionsAndKeepsNewOnesFromTheBackend(t *testing.T) {
	t.Parallel()
	for name, delay := range map[string]time.Duration{"at once": 0, "after a delay": 50 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			in := newInjector(t)
			in.set(&proxy.Injection{Reset: true, Delay: delay, Cut: -1})
			in.client.expectReset()
			in.backend.conn(0).expectGone()
			in.expectRefused(t)
			in.set(nil)
			dialRaw(t, in.addr).expect("hi")
			if n, resets := in.backend.accepted(), in.Counts().Injections["reset"]; n != 2 || resets != 2 {
				t.Errorf("the backend got %d connections, and %d were reset", n, resets)
			}
		})
	}
}

func TestANewConnectionReachesTheBackendAfterAHang(t *testing.T) {
	in := newInjector(t)
	in.set(&proxy.Injection{Hang: true, Cut: -1})
	c := dialRaw(t, in.addr).send("early")
	in.awaitCount(t, "hang", 2)
	if n := in.backend.accepted(); n != 1 {
		t.Errorf("the backend has %d connections", n)
	}
	in.set(nil)
	c.expect("hiearly")
}

func TestDisconnectsDuringAHangLeakNothing(t *testing.T) {
	in := newInjector(t)
	in.set(&proxy.Injection{Hang: true, Cut: -1})
	in.client.send("lost").close()
	dialRaw(t, in.addr).send("lost").close()
	for _, got := range in.lines.await(t, 2) {
		if !strings.HasPrefix(got.end, "client/") {
			t.Errorf("got %+v", got)
		}
	}
	in.backend.conn(0).expectGone()
	if got := in.backend.got(); got != "" {
		t.Errorf("the backend got %q", got)
	}
	if n := in.InjectableTunnels(); n != 0 {
		t.Errorf("%d tunnels are still listed", n)
	}
}

func TestDisconnectDuringAHangIsDetectedWithAFullBuffer(t *testing.T) {
	in := newInjector(t)
	in.set(&proxy.Injection{Hang: true, Cut: -1})
	idle := in.Buffered()
	go func() { _, _ = io.Copy(in.client.nc, zeros{}) }()
	until(t, "the line is full", func() bool { return in.Buffered() >= idle+1<<20 })
	in.client.reset()
	if got := in.lines.await(t, 1)[0]; got.end != "client/tunnel" || got.received != 0 {
		t.Errorf("got %+v", got)
	}
}
