package proxy_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/proxyproto"
	"outrider/sidecar/proxy"
)

func overTCP(s *setup) { s.tcp = true }

// greets plays a server that speaks first, and then repeats what it gets.
func greets(greeting string) script {
	return func(c *far) {
		c.write(greeting)
		_, _ = io.Copy(c.nc, c.in)
		c.fin()
	}
}

// expectReset checks that the connection is reset without further bytes.
func (c *client) expectReset() {
	c.t.Helper()
	if rest, err := c.rest(); rest != "" || err == nil {
		c.t.Fatalf("client got %q and then %v, want a reset", rest, err)
	}
}

// dialTCP is dialRaw for a connection that may be reset before the dial returns; it then returns nil.
func dialTCP(t *testing.T, addr string) *client {
	t.Helper()
	nc, err := dial(addr, "http/1.1")
	if err != nil {
		if !isGone(err) {
			t.Fatal(err)
		}
		return nil
	}
	t.Cleanup(func() { _ = nc.Close() })
	return &client{raw: raw{t, nc}, in: bufio.NewReader(nc)}
}

// expectRefused checks that a new connection is reset without a byte.
func (s *sidecar) expectRefused(t *testing.T) {
	t.Helper()
	if c := dialTCP(t, s.addr); c != nil {
		c.expectReset()
	}
}

func TestATCPConnectionCarriesBytesBothWaysAndIsReportedOnce(t *testing.T) {
	t.Parallel()
	var lines book
	sc := newSidecar(t, overTCP, to(newUpstream(t, greets("220 ready\r\n"))), lines.option())
	c := dialRaw(t, sc.addr)
	c.expect("220 ready\r\n")
	const notHTTP = "GET / HTTP/1.1\r\nno host\r\n\r\n\x00\xff"
	c.send(notHTTP).expect(notHTTP)
	long := strings.Repeat("0123456789", 30_000)
	go c.write(long)
	c.expect(long)
	c.send("bye").fin()
	c.expect("bye")
	c.expectEnd()
	size := int64(len(notHTTP) + len(long) + len("bye"))
	want := told{method: "TCP", path: "test", cluster: "app", end: "done", received: size, sent: size + 11, connected: true}
	if got := lines.await(t, 1)[0]; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	sc.rest(t)
	if n := sc.cluster.Backends()[0].Counters(); n.InFlight.Load() != 0 || n.Waiting.Load() != 0 || int64(n.TCPSent.Load()) != size {
		t.Errorf("the backend has %d connections, %d waiting, and got %d bytes", n.InFlight.Load(), n.Waiting.Load(), n.TCPSent.Load())
	}
}

func TestATCPClientCanStillSendAfterTheBackendsFIN(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.fin()
		c.readUntil("last words")
	})
	c := dialRaw(t, newSidecar(t, overTCP, to(up)).addr)
	c.expectEnd()
	c.send("last words")
	until(t, "the backend has them", func() bool { return up.got() == "last words" })
}

func TestOnlyAResetByTheBackendIsAFailureOfATCPConnection(t *testing.T) {
	t.Parallel()
	var lines book
	up := newUpstream(t, greets("hi"))
	sc := newSidecar(t, overTCP, to(up), lines.option())
	first := dialRaw(t, sc.addr)
	first.expect("hi")
	first.reset()
	lines.await(t, 1)
	second := dialRaw(t, sc.addr)
	second.expect("hi")
	up.conn(1).reset()
	second.expectReset()
	if got := lines.await(t, 2); got[0].end != "done" || got[1].end != "backend/tunnel" {
		t.Errorf("got %+v", got)
	}
}

func TestTCPConnectionsAreBalancedAndSkipABackendThatRefuses(t *testing.T) {
	t.Parallel()
	var failed failures
	sc := newSidecar(t, overTCP, to(newUpstream(t, greets("a")), newUpstream(t, greets("b"))), at(refusing(t)), failed.option())
	got := make(map[byte]int)
	for range 6 {
		c := dialRaw(t, sc.addr)
		c.patient()
		name, err := c.in.ReadByte()
		if err != nil {
			t.Fatal(err)
		}
		got[name]++
	}
	if got['a'] < 2 || got['b'] < 2 || len(failed.all()) != 2 {
		t.Errorf("the backends got %v, and %d failures were reported", got, len(failed.all()))
	}
}

func TestATCPClientWithoutABackendIsResetAndGetsNoHTTP(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		backends []netip.AddrPort
		fault    string
	}{
		"refused": {[]netip.AddrPort{refusing(t)}, "connection_refused"},
		"none":    {nil, "destination_unavailable"},
	} {
		var lines book
		newSidecar(t, overTCP, at(row.backends...), lines.option()).expectRefused(t)
		if got := lines.await(t, 1)[0]; got.fault != row.fault || got.end != "backend/connect" || got.sent != 0 {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestATCPClientBeyondTheLimitOfConnectionsGetsNoHTTP(t *testing.T) {
	t.Parallel()
	sc := newSidecar(t, overTCP, to(newUpstream(t, greets("hi"))), limited(func(l *proxy.Limits) { l.Connections = 1 }))
	first := dialRaw(t, sc.addr)
	first.expect("hi")
	if *transport == "tls" {
		dialRaw(t, sc.addr).expectTurnedAway()
	} else {
		sc.expectRefused(t)
	}
	first.send("still open").expect("still open")
}

func TestATCPConnectionWaitsForABackendIfThePolicySaysSo(t *testing.T) {
	t.Parallel()
	sc := newSidecar(t, overTCP, to(newUpstream(t, greets("hi"))), holds(never))
	addr := sc.cluster.Backends()[0].Addr()
	sc.cluster.SetState(addr, cluster.Down)
	c := dialRaw(t, sc.addr).send("early")
	until(t, "the connection waits", func() bool { return sc.Held() == 1 })
	sc.cluster.SetState(addr, cluster.Up)
	c.expect("hiearly")
}

func TestATCPConnectionHasAnIdleLimitOnlyIfOneIsSet(t *testing.T) {
	scenario(t, func(t *testing.T) {
		up := newUpstream(t, greets("hi"))
		byDefault := policy(func(p *cluster.Policy) { p.StreamIdleByDefault = true })
		pooled := dialRaw(t, newSidecar(t, overTCP, to(up), idle(time.Millisecond), byDefault).addr)
		pooled.expect("hi")
		bounded := dialRaw(t, newSidecar(t, overTCP, to(up), idle(300*time.Millisecond)).addr)
		_, _ = bounded.rest()
		pooled.send("still open").expect("still open")
	})
}

func TestATCPConnectionPassesOnTheClientOfAProxyProtocolHeader(t *testing.T) {
	t.Parallel()
	sc := newSidecar(t, overTCP, to(newUpstream(t, greets("hi"))), expectsProxyHeader, trusting, sendProxy(proxyproto.V1))
	dialRaw(t, sc.addr).send(proxyHeader2).expect("hi" + proxyHeader1)
	dialRaw(t, sc.addr).send(proxyHeader2 + "early").expect("hi" + proxyHeader1 + "early")
}

func TestATCPConnectionToATLSBackendOffersNoProtocol(t *testing.T) {
	t.Parallel()
	trust, ln := newAuthority(t), listen(t)
	defer ln.Close()
	go func() {
		nc, err := ln.Accept()
		if err != nil {
			return
		}
		defer nc.Close()
		var offered []string
		secure := tls.Server(nc, &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			offered = hello.SupportedProtos
			return new(trust.certificate("db.test", time.Now().Add(time.Hour))), nil
		}})
		if secure.Handshake() == nil {
			fmt.Fprint(secure, offered)
		}
	}()
	offersHTTP := policy(func(p *cluster.Policy) { p.Protocol, p.TLS.NextProtos = cluster.Negotiated, []string{"h2", "http/1.1"} })
	sc := newSidecar(t, overTCP, at(netip.MustParseAddrPort(ln.Addr().String())), secured("db.test", trust), offersHTTP)
	dialRaw(t, sc.addr).expect("[]")
}

func TestSilentTCPConnectionsHaveNoGoroutinesAndNoBuffers(t *testing.T) {
	const connections = 300
	up := newUpstream(t, greets("hi"))
	sc := newSidecar(t, overTCP, to(up))
	before := runtime.NumGoroutine()
	for range connections {
		dialRaw(t, sc.addr).send("ping").expect("hiping")
	}
	var each int64
	if *transport == "tls" {
		each = 24 << 10
	}
	tasks := 1 // of the backend
	if !polled() {
		tasks, each = 3, each+2*4<<10 // a net.Conn waits in a read
	}
	until(t, "the sidecar rests", func() bool {
		return runtime.NumGoroutine() < before+tasks*connections+connections/2 && sc.Buffered() <= connections*each
	})
}
