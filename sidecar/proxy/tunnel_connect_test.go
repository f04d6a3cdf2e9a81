package proxy_test

import (
	"bufio"
	"crypto/tls"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/testcert"
	"outrider/sidecar/proxy"
)

const established = "HTTP/1.1 200 Connection established\r\n\r\n"

// newTunnelProxy starts a forward proxy that makes the same decision on every CONNECT, for one backend.
func newTunnelProxy(t *testing.T, decision proxy.Tunnel, backend netip.AddrPort, options ...option) *sidecar {
	t.Helper()
	decision.Cluster = newCluster("orders", newSetup(options).policy, backend)
	return newForwardProxy(t, proxy.Outbound{Connect: func(proxy.Destination) proxy.Tunnel { return decision }}, options...)
}

// connectTo returns the head of a CONNECT request, which announces the content of its tunnel unless that is empty.
func connectTo(host, content string) string {
	if content != "" {
		content = "X-Outrider-Tunnel: " + content + "\r\n"
	}
	return "CONNECT " + host + " HTTP/1.1\r\nHost: " + host + "\r\n" + content + "\r\n"
}

// tunnel opens a tunnel to orders:80.
func (s *sidecar) tunnel(t *testing.T, content string) *client {
	t.Helper()
	c := dialRaw(t, s.addr).send(connectTo("orders:80", content))
	c.expect(established)
	return c
}

// greetsAndRepeats is a backend that speaks first unless the greeting is empty, and says bye after the client's FIN.
func greetsAndRepeats(greeting string) script {
	return func(c *far) {
		c.write(greeting)
		_, _ = io.Copy(c.nc, c.in)
		c.write("bye")
	}
}

func TestATunnelCarriesOtherProtocolsUnchanged(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for _, greeting := range []string{"", "220 ready\r\n"} {
			for _, inspect := range []bool{false, true} {
				sc := newTunnelProxy(t, proxy.Tunnel{Inspect: inspect}, newUpstream(t, greetsAndRepeats(greeting)).addr)
				for _, message := range []string{"\x16\x03\x01", "GET /key\r\n", "\x00" + strings.Repeat("long", 100_000)} {
					c := sc.tunnel(t, "")
					c.expect(greeting)
					go func() { c.send(message).fin() }()
					if got, err := c.rest(); err != nil || got != message+"bye" {
						t.Errorf("inspected: %v; got %d bytes of %d, and then %v", inspect, len(got), len(message+"bye"), err)
					}
				}
			}
		}
	})
}

func TestATunnelGetsNoTLSFromItsCluster(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		echo := newUpstream(t, greetsAndRepeats(""))
		sc := newTunnelProxy(t, proxy.Tunnel{}, echo.addr, func(s *setup) { s.policy.TLS = &tls.Config{ServerName: "orders"} })
		sc.tunnel(t, "").send("the client's own").expect("the client's own")
	})
}

func TestBytesRightAfterConnectBelongToTheTunnel(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const request = "GET /x HTTP/1.1\r\nHost: orders\r\n\r\n"
		echo := newUpstream(t, greetsAndRepeats(""))
		send := func(decision proxy.Tunnel) *client {
			return dialRaw(t, newTunnelProxy(t, decision, echo.addr).addr).send(connectTo("orders:80", "") + request)
		}
		send(proxy.Tunnel{}).expect(established + request)
		inspected := send(proxy.Tunnel{Inspect: true})
		inspected.expect(established)
		expectBody(t, inspected.response(), "http://orders:80/x (http)")
		refused := send(proxy.Tunnel{Fault: &proxy.Fault{Status: http.StatusForbidden, Type: "http_request_denied"}})
		expectFault(t, refused.response(), http.StatusForbidden, "http_request_denied")
		refused.expectEnd()
	})
}

func TestHTTPInAnInspectedTunnelIsServedAsRequestsHoweverLateItBegins(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const settings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00" // the greeting of an HTTP/2 server
		for _, greeting := range []string{"", settings} {
			sc := newTunnelProxy(t, proxy.Tunnel{Inspect: true}, newUpstream(t, greetsAndRepeats(greeting)).addr)
			for _, silence := range []time.Duration{0, time.Second, 30 * time.Minute} {
				c := sc.tunnel(t, "")
				<-time.After(silence)
				c.send("GE")
				<-time.After(500 * time.Millisecond)
				expectPrefix(t, c.call("T /x", "Host: orders"), "200 http://orders:80/x (http)")
				expectPrefix(t, c.call("GET https://orders:80/x", "Host: orders"), "200 https://orders:80/x (https)")
				expectPrefix(t, c.call("GET /x", "Host: other.test"), "421 ")
				expectPrefix(t, c.call("CONNECT other.test:80", "Host: orders"), "405 ")
			}
		}
	})
}

func TestASilentTunnelEndsAtItsIdleLimit(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const limit = 5 * time.Second
		up := newUpstream(t, func(c *far) { _ = c.awaitClose() })
		c := newTunnelProxy(t, proxy.Tunnel{Inspect: true}, up.addr, func(s *setup) { s.policy.StreamIdle = limit }).tunnel(t, "")
		began := time.Now()
		if got, _ := c.rest(); got != "" || time.Since(began) < limit || time.Since(began) > limit+time.Second {
			t.Errorf("got %q, and the end after %v", got, time.Since(began))
		}
	})
}

func TestATunnelWithoutABackend(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		opaque, inspected := newTunnelProxy(t, proxy.Tunnel{}, refusing(t)), newTunnelProxy(t, proxy.Tunnel{Inspect: true}, refusing(t))
		expectFault(t, dialRaw(t, opaque.addr).send(connectTo("orders:80", "")).response(), http.StatusBadGateway, "connection_refused")

		late := inspected.tunnel(t, "")
		<-time.After(900 * time.Millisecond)
		expectPrefix(t, late.call("GET /x", "Host: orders"), "200 http://orders:80/x")
		if got, _ := inspected.tunnel(t, "").rest(); got != "" {
			t.Errorf("a silent client gets %q, want the end of its tunnel", got)
		}
	})
}

func TestAnAnnouncedTunnelToAClusterReplacesAnotherHost(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newTunnelProxy(t, proxy.Tunnel{Inspect: true}, refusing(t))
		for _, content := range []string{"http", "vhost"} {
			c := sc.tunnel(t, content)
			expectPrefix(t, c.call("GET /x", "Host: other.test"), "200 http://orders:80/x")
			expectPrefix(t, c.call("GET http://other.test/x", "Host: other.test"), "421 ")
		}
	})
}

func TestTheRouterDecidesOnEachRequestOfATunnelThatAnnouncesHTTP(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		c := newTunnelProxy(t, proxy.Tunnel{Fault: &proxy.Fault{Status: http.StatusForbidden}}, refusing(t)).tunnel(t, "http")
		expectPrefix(t, c.call("GET /x", "Host: orders"), "200 http://orders:80/x")
		expectPrefix(t, c.call("GET /x", "Host: other.test"), "421 ")
	})
}

func TestATunnelThatAnnouncesHTTP2ConnectsOnlyWhenItsClientHasSpoken(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, greetsAndRepeats("settings"))
		c := newTunnelProxy(t, proxy.Tunnel{}, up.addr).tunnel(t, "h2c")
		if <-time.After(time.Minute); up.accepted() > 0 {
			t.Error("the backend's greeting could arrive together with the confirmation")
		}
		c.send("PRI").expect("settingsPRI")
	})
}

// intercepting returns the decision to end TLS for the host orders, and a client's configuration that trusts it.
func intercepting() (proxy.Tunnel, *tls.Config) {
	certificate := testcert.New(testcert.Options{Name: "orders"})
	interception := &proxy.Interception{TLS: &tls.Config{Certificates: []tls.Certificate{certificate.TLS}}, Advice: "set SSL_CERT_FILE"}
	return proxy.Tunnel{Intercept: interception}, &tls.Config{RootCAs: certificate.Pool(), ServerName: "orders"}
}

func TestAnInterceptedTunnelCarriesRequestsForItsHostOnly(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		decision, trust := intercepting()
		sc := newTunnelProxy(t, decision, refusing(t))
		secure := tls.Client(sc.tunnel(t, "").nc, trust)
		c := &client{raw: raw{t, secure}, in: bufio.NewReader(secure)}
		expectPrefix(t, c.call("GET /x", "Host: ORDERS"), "200 https://orders:80/x (intercepted)")
		for _, other := range [][2]string{{"GET /", "Host: other.test"}, {"GET /", "Host: orders:1"}, {"GET https://other.test/", "Host: orders"}} {
			expectPrefix(t, c.call(other[0], other[1]), "421 outrider: 421 this tunnel leads to orders:80")
		}
		expectPrefix(t, sc.tunnel(t, "").call("GET /x", "Host: orders"), "200 http://orders:80/x (http)")
	})
}

func TestClientsThatRejectTheInterceptionCauseOneWarningWithAdvice(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		decision, trust := intercepting()
		hook, tapped := logged()
		sc := newTunnelProxy(t, decision, refusing(t), tapped)
		trust.RootCAs = testcert.New(testcert.Options{}).Pool()
		for range 3 {
			c := sc.tunnel(t, "")
			if tls.Client(c.nc, trust).Handshake() == nil {
				t.Fatal("the client trusts the certificate")
			}
			c.close()
		}
		until(t, "the clients are gone", func() bool { return sc.Clients() == 0 })
		if all := hook.AllEntries(); len(all) != 1 || all[0].Data["host"] != "orders:80" || !strings.HasSuffix(all[0].Message, "; set SSL_CERT_FILE") {
			t.Errorf("the log has %v", all)
		}
	})
}
