package proxy_test

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"outrider/sidecar/internal/wire/proxyproto"
	"outrider/sidecar/proxy"
)

// windowsAuth is a backend that authenticates connections: the user of the last
// Authorization field owns every later request on the same connection.
func windowsAuth(scheme string) script {
	return func(c *far) {
		user, challenged := "", false
		for r := c.request(); r != nil; r = c.request() {
			credentials, given := strings.CutPrefix(r.Header.Get("Authorization"), scheme+" ")
			switch {
			case given && credentials == "hello":
				challenged = true
				c.write("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: " + scheme + " " + base64.StdEncoding.EncodeToString([]byte("challenge")) + "\r\nContent-Length: 0\r\n\r\n")
				continue
			case given && challenged:
				user = credentials
			}
			if user == "" {
				c.write("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"a, b\", " + scheme + "\r\nContent-Length: 0\r\n\r\n")
				continue
			}
			c.write("HTTP/1.1 200 OK\r\n" + lengthOf("page of "+user))
		}
	}
}

const authorized = "GET / HTTP/1.1\r\nHost: a\r\nAuthorization: "

// logIn authenticates a client connection in the three steps of NTLM.
func logIn(t *testing.T, c *client, scheme, user string) {
	t.Helper()
	for _, step := range []struct {
		request string
		status  int
	}{
		{getRoot, http.StatusUnauthorized}, {authorized + scheme + " hello\r\n\r\n", http.StatusUnauthorized}, {authorized + scheme + " " + user + "\r\n\r\n", http.StatusOK},
	} {
		if a := c.send(step.request).response(); a.StatusCode != step.status {
			t.Fatalf("%q: got %s, want %d", step.request, a.Status, step.status)
		}
	}
}

func TestAnAuthenticatedConnectionServesItsClientAlone(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"NTLM", "Negotiate"} {
		t.Run(scheme, func(t *testing.T) {
			a, b := newUpstream(t, windowsAuth(scheme)), newUpstream(t, windowsAuth(scheme))
			sc := newSidecar(t, to(a, b))
			ann, bob := dialRaw(t, sc.addr), dialRaw(t, sc.addr)
			logIn(t, ann, scheme, "ann")
			logIn(t, bob, scheme, "bob")
			for range 4 { // more requests than backends
				expectBody(t, ann.send(getRoot).response(), "page of ann")
				expectBody(t, bob.send(postHello).response(), "page of bob")
				if other := sc.ask(t, getRoot); other.StatusCode != http.StatusUnauthorized {
					t.Fatalf("a client without credentials got %s %q", other.Status, other.body)
				}
			}
		})
	}
}

func TestAnAuthenticatedConnectionEndsWithItsClient(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, windowsAuth("NTLM"))
	sc := newSidecar(t, to(up))
	ann := dialRaw(t, sc.addr)
	logIn(t, ann, "NTLM", "ann")
	ann.close()
	up.conn(0).expectGone()
}

// Another client can have the same address and port later, so the text of the PROXY
// protocol header does not identify a client.
func TestAClientWithTheSameAddressAndPortIsAnotherClient(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.readUntil("\r\n") // the PROXY protocol header
		windowsAuth("NTLM")(c)
	})
	sc := newSidecar(t, to(up), sendProxy(proxyproto.V1), expectsProxyHeader, trusting)
	const header = "PROXY TCP4 192.0.2.1 192.0.2.2 4711 80\r\n"
	ann := dialRaw(t, sc.addr).send(header)
	logIn(t, ann, "NTLM", "ann")
	for _, end := range []func(){func() {}, ann.close} {
		end()
		if other := dialRaw(t, sc.addr).send(header + getRoot).response(); other.StatusCode != http.StatusUnauthorized {
			t.Errorf("another client got %s %q", other.Status, other.body)
		}
	}
}

func TestARequestOnAnAuthenticatedConnectionIsNotRetried(t *testing.T) {
	t.Parallel()
	lost := newUpstream(t, func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			if r.URL.Path == "/lost" {
				return
			}
			c.write("HTTP/1.1 200 OK\r\nWWW-Authenticate: Negotiate b2s=\r\n" + lengthOf("ok"))
		}
	})
	sc := newSidecar(t, to(lost), retries(3))
	c := dialRaw(t, sc.addr)
	expectOK(t, c.send(getRoot).response())
	expectFault(t, c.send("GET /lost HTTP/1.1\r\nHost: a\r\n\r\n").response(), http.StatusBadGateway, "http_response_incomplete")
	if n := lost.accepted(); n != 1 {
		t.Errorf("the request was sent on %d connections", n)
	}
	expectOK(t, c.send(getRoot).response())
}

func TestAnAuthenticatedConnectionIsKeptForEachCluster(t *testing.T) {
	t.Parallel()
	one, two := newUpstream(t, windowsAuth("NTLM")), newUpstream(t, windowsAuth("NTLM"))
	first, second := newCluster("one", newSetup(nil).policy, one.addr), newCluster("two", newSetup(nil).policy, two.addr)
	sc := newSidecar(t, routed(asked{route: func(r *proxy.Request) proxy.Decision {
		if strings.HasPrefix(r.Path(), "/two") {
			return proxy.Decision{Cluster: second}
		}
		return proxy.Decision{Cluster: first}
	}}))
	c := dialRaw(t, sc.addr)
	logIn(t, c, "NTLM", "ann")
	if a := c.send("GET /two HTTP/1.1\r\nHost: a\r\n\r\n").response(); a.StatusCode != http.StatusUnauthorized {
		t.Errorf("the other cluster answered %s", a.Status)
	}
	expectBody(t, c.send(getRoot).response(), "page of ann")
	if one.accepted() != 1 || two.accepted() != 1 {
		t.Errorf("%d and %d connections", one.accepted(), two.accepted())
	}
}
