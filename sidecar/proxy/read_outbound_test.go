package proxy_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// newForwardProxy starts a sidecar whose listener is a forward proxy. Unless the options have another
// router, it responds with the destination of each request.
func newForwardProxy(t *testing.T, o proxy.Outbound, options ...option) *sidecar {
	t.Helper()
	tellsDestination := func(s *setup) { s.cleartext, s.forwarded, s.router = true, proxy.Off, asked{route: describeCall} }
	sc := newSidecar(t, append([]option{tellsDestination}, options...)...)
	settings := sc.listener.Settings()
	settings.Outbound = &o
	sc.listener.Set(settings)
	return sc
}

func describeCall(r *proxy.Request) proxy.Decision {
	d := r.Destination()
	form := map[proxy.CallForm]string{proxy.CallHTTP: "http", proxy.CallHTTPS: "https", proxy.CallIntercepted: "intercepted", proxy.CallByPath: "by path"}[d.Form]
	if d.Rooted {
		form += ", rooted"
	}
	return says(fmt.Sprintf("%s://%s%s (%s)", r.Scheme(), d.Host, r.Path(), form))
}

// call sends a request head of these lines, and returns the status and the body of the response.
func (c *client) call(start string, fields ...string) string {
	c.t.Helper()
	a := c.send(strings.Join(append([]string{start + " HTTP/1.1"}, fields...), "\r\n") + "\r\n\r\n").response()
	return fmt.Sprint(a.StatusCode, " ", a.body)
}

func expectPrefix(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAForwardProxyFindsTheDestinationOfACall(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newForwardProxy(t, proxy.Outbound{})
		own, port := "Host: "+sc.addr, sc.addr[strings.LastIndex(sc.addr, ":"):]
		for _, row := range [][]string{
			{"200 http://orders:80/x (http)", "GET http://ORDERS/x", "Host: ignored"},
			{"200 http://orders:81/x (http, rooted)", "GET http://orders.:81/x", own},
			{"200 https://pay.test:443/x (https)", "GET https://pay.test/x", own},
			{"200 http://localhost:1/x (http)", "GET http://localhost:1/x", own},
			{"200 http://other.test" + port + "/x (http)", "GET http://other.test" + port + "/x", own},
			{"400 outrider: 400 invalid host", "GET http://orders:0/", own},
			{"200 http://orders:80/x/y (by path)", "GET /orders/x/y?z", own},
			{"200 http://orders:80/ (by path)", "GET /orders?z", "Host: outrider:6186"},
			{"200 http://orders:80/x (by path)", "GET http://" + sc.addr + "/orders/x", own},
			{"200 http://orders:80/x (by path)", "GET http://localhost" + port + "/orders/x", own},
			{"404 outrider: 404 this is the outbound listener", "GET /orders:81/x", own},
			{"404 outrider: 404 this is the outbound listener", "GET /", own},
		} {
			expectPrefix(t, dialRaw(t, sc.addr).call(row[1], row[2:]...), row[0])
		}
	})
}

func TestAWebPageCannotCallAClusterByPath(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newForwardProxy(t, proxy.Outbound{})
		for _, fields := range [][]string{{"Host: localhost", "Origin: null"}, {"Host: localhost", "Sec-Fetch-Site: cross-site"}, {"Host: page.test"}} {
			expectPrefix(t, dialRaw(t, sc.addr).call("GET /orders/x", fields...), "403 outrider: 403 requests with Origin")
		}
	})
}

func TestOnlyListedClientsMayUseAForwardProxy(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		others := netip.MustParsePrefix("192.0.2.0/24")
		closed := newForwardProxy(t, proxy.Outbound{Clients: []netip.Prefix{others}})
		for _, start := range []string{"CONNECT orders:80", "GET http://orders/", "GET /orders/"} {
			c := dialRaw(t, closed.addr)
			expectPrefix(t, c.call(start, "Host: localhost"), "403 outrider: 403 the client 127.0.0.1 may not use this proxy")
			c.expectEnd()
		}
		open := newForwardProxy(t, proxy.Outbound{Clients: []netip.Prefix{others, netip.MustParsePrefix("127.0.0.0/8")}})
		expectPrefix(t, dialRaw(t, open.addr).call("GET http://orders/", "Host: orders"), "200 ")
	})
}

// otherHost returns a cluster for a host that is not configured, and that the upstream plays.
func otherHost(t *testing.T, up *upstream, r *cluster.Remote) option {
	r.Host, r.Transparent = "other.test:80", true
	r.Connect = func(ctx context.Context) (net.Conn, error) { return memnet.Of(t).Dial(ctx, "tcp", up.addr.String()) }
	return routed(proxy.Fixed{Cluster: cluster.NewRemote("other", new(newSetup(nil).policy), r)})
}

func TestAnotherHostGetsOnlyTheClientsOwnFields(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const own = "X-Forwarded-For: 192.0.2.1\r\nX_Real_Ip: 1\r\nX-Request-Id: mine"
		for want, r := range map[string]*cluster.Remote{
			"GET /a%2Fb//c?d HTTP/1.1\r\nHost: Other.test\r\n" + own + "\r\n\r\n": {},
			"GET http://other.test/a%2Fb//c?d HTTP/1.1\r\nHost: Other.test\r\n" + own + "\r\nProxy-Authorization: Basic parent\r\n\r\n": {
				ToProxy: true, ProxyAuthorization: "Basic parent",
			},
		} {
			up := newUpstream(t, answers(ok))
			sc := newForwardProxy(t, proxy.Outbound{}, otherHost(t, up, r), func(s *setup) { s.settings.RefuseAmbiguousPaths = true })
			got := dialRaw(t, sc.addr).call("GET http://Other.test/a%2Fb//c?d", "Host: ignored", "Proxy-Connection: keep-alive", "Proxy-Authorization: Basic eDp5", own)
			if expectPrefix(t, got, "200 ok"); up.got() != want {
				t.Errorf("got  %q\nwant %q", up.got(), want)
			}
		}
	})
}

func TestAForwardProxyThatRoutesByPathRefusesAmbiguousOnes(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newForwardProxy(t, proxy.Outbound{RoutesByPath: true}, func(s *setup) { s.settings.RefuseAmbiguousPaths = true })
		if a := sc.exchange(t, "GET http://orders/a%2Fb HTTP/1.1\r\nHost: orders\r\n\r\n"); a.StatusCode != http.StatusBadRequest {
			t.Errorf("got %d %q", a.StatusCode, a.body)
		}
	})
}
