package proxy_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy"
)

// trusting makes the clients of a test trusted proxies.
func trusting(s *setup) { s.settings.Trusted = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} }

func forwarding(f proxy.Forwarded) option { return func(s *setup) { s.forwarded = f } }

// get returns a request with these fields.
func get(fields string) string { return "GET / HTTP/1.1\r\nHost: a\r\n" + fields + "\r\n" }

// fieldsOf returns the field lines of a message.
func fieldsOf(message string) []string {
	head, _, _ := strings.Cut(message, "\r\n\r\n")
	return strings.Split(head, "\r\n")[1:]
}

// sent returns the request that the backend gets.
func sent(t *testing.T, request string, options ...option) *received {
	t.Helper()
	app := newUpstream(t, answers(ok))
	s := newSidecar(t, append([]option{to(app)}, options...)...)
	if got := s.exchange(t, request); got.StatusCode != 200 {
		t.Fatalf("got %s", got.Status)
	}
	r := app.requests()[0]
	goesAlike(t, request, r, options...)
	return r
}

// passed returns the response head that the client gets.
func passed(t *testing.T, response string) (head string) {
	t.Helper()
	s := newSidecar(t, to(newUpstream(t, answers(response))))
	head = dialRaw(t, s.addr).send(get("")).head()
	comesAlike(t, response, head)
	return head
}

func TestBackendGetsClientHeadersAndProxyHeaders(t *testing.T) {
	t.Parallel()
	r := sent(t, "PUT /a?b HTTP/1.1\r\nUser-Agent:  x \r\nHost: a\r\nX-A: 1\r\nCookie: \"c\"; d=\xe4\r\nX-A:\r\nDATE: x\r\nx-a: 2\r\nContent-Length: 1\r\n\r\nz")
	head, _, _ := strings.Cut(r.raw, "X-Request-Id: ")
	want := "PUT /a?b HTTP/1.1\r\nHost: a\r\n" +
		"User-Agent:  x \r\nX-A: 1\r\nCookie: \"c\"; d=\xe4\r\nX-A:\r\nDATE: x\r\nx-a: 2\r\n" +
		"X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: " + scheme() + "\r\nX-Forwarded-Host: a\r\nX-Outrider-Via: sidecar-under-test\r\n"
	if head != want {
		t.Errorf("the upstream got\n%q, want\n%q", head, want)
	}
}

func TestHopByHopFieldsDoNotGoUpstream(t *testing.T) {
	t.Parallel()
	plain := sent(t, get("")).Header
	for name, fields := range map[string]string{
		"connection options":      "Connection: close\r\n",
		"keep-alive":              "Connection: keep-alive\r\nKeep-Alive: timeout=5\r\n",
		"keep-alive alone":        "Keep-Alive: timeout=5\r\n",
		"proxy-connection":        "Proxy-Connection: keep-alive\r\n",
		"TE":                      "Connection: TE\r\nTE: gzip;q=0.5\r\n",
		"TE alone":                "TE: deflate\r\n",
		"nominated":               "Connection: X-A\r\nX-A: 1\r\nx-a: 2\r\n",
		"nominated, before":       "X-A: 1\r\nConnection: x-a\r\n",
		"nominated among others":  "Connection: ,close ,\tX-A\t,, X-B\r\nX-A: 1\r\nX-B: 2\r\n",
		"nominated in two fields": "Connection: X-A\r\nX-A: 1\r\nX-B: 2\r\nCONNECTION: X-B\r\n",
		"nominated cookies":       "Connection: Cookie, Authorization\r\nCookie: a\r\nAuthorization: b\r\n",
		"nominated, with close":   "Connection: close, X-A\r\nX-A: 1\r\n",
		"nominated date":          "Connection: Date\r\nDate: x\r\n",
		"upgrade without option":  "Upgrade: websocket\r\n",
		"h2c":                     "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\n",
		"h2c in capitals":         "Connection: Upgrade\r\nUpgrade: H2C\r\n",
		"h2c among others":        "Connection: Upgrade\r\nUpgrade: websocket, h2c\r\n",
		"h2c with a version":      "Connection: Upgrade\r\nUpgrade: h2c-14\r\n",
		"h2c in a second field":   "Connection: Upgrade\r\nUpgrade: websocket\r\nUpgrade: h2c\r\n",
		"h2c in a first field":    "Connection: Upgrade\r\nUpgrade: h2c\r\nUpgrade: websocket\r\n",
		"settings alone":          "HTTP2-Settings: AAMAAABkAAQAAP__\r\n",
		"trailer without trailer": "Trailer: X-A\r\n",
		"a nominated forwarded":   "Connection: Forwarded\r\nForwarded: for=b\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			got := sent(t, get(fields), trusting).Header
			for _, h := range []http.Header{plain, got} {
				h.Del("X-Request-Id")
			}
			if fmt.Sprint(got) != fmt.Sprint(plain) {
				t.Errorf("the upstream got %v, want %v", got, plain)
			}
		})
	}
}

func TestAnUpgradeOfARequestWithABodyIsNotPassedOn(t *testing.T) {
	t.Parallel()
	r := sent(t, post("Connection: Upgrade\r\nUpgrade: websocket\r\nContent-Length: 5\r\n", "hello"))
	if r.Header.Get("Upgrade") != "" || r.Header.Get("Connection") != "" || r.body != "hello" {
		t.Errorf("the upstream got %q", r.raw)
	}
}

func TestAllOfferedUpgradesGoUpstream(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.readUntil("Upgrade: irc/7, websocket, raw\r\n\r\n")
		c.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: raw\r\n\r\nhello")
	})
	s := newSidecar(t, to(up))
	c := dialRaw(t, s.addr).send(get("Connection: Upgrade\r\nUpgrade: irc/7\r\nX-A: b\r\nUpgrade: websocket, raw\r\n"))
	if head := c.head(); !strings.HasSuffix(head, "Connection: Upgrade\r\nUpgrade: raw\r\n\r\n") {
		t.Errorf("client got %q", head)
	}
	c.expect("hello")
}

// A client that could remove these fields would control what a backend believes.
func TestConnectionHeaderCannotRemoveProxyHeaders(t *testing.T) {
	t.Parallel()
	const names = "Host, Content-Length, Transfer-Encoding, X-Forwarded-For, X-Forwarded-Proto, X-Forwarded-Host, " +
		"X-Forwarded-Port, X-Real-IP, Forwarded, Via, X-Outrider-Via, X-Request-Id, Expect, Trailer"
	t.Run("a length", func(t *testing.T) {
		r := sent(t, post("Via: 1.1 b\r\nX-Outrider-Via: b\r\nX-Forwarded-Port: 1\r\nX-Real-IP: 2\r\nX-Request-Id: mine\r\nX-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Proto: https\r\nX-Forwarded-Host: b\r\nContent-Length: 5\r\nConnection: "+names+"\r\n", "hello"), trusting)
		want := []string{
			"Host: a", "Via: 1.1 b", "X-Forwarded-Port: 1", "X-Real-IP: 2", "X-Forwarded-Proto: https", "X-Forwarded-Host: b",
			"X-Forwarded-For: 192.0.2.1, 127.0.0.1", "X-Outrider-Via: b, sidecar-under-test", "X-Request-Id: mine", "Content-Length: 5",
		}
		if got := fieldsOf(r.raw); !slices.Equal(got, want) || r.body != "hello" {
			t.Errorf("the upstream got\n%q with %q, want\n%q", got, r.body, want)
		}
	})
	t.Run("chunks", func(t *testing.T) {
		r := sent(t, post("Trailer: X-A\r\nTransfer-Encoding: chunked\r\nConnection: "+names+"\r\n", "5\r\nhello\r\n0\r\nX-A: b\r\n\r\n"))
		if r.body != "hello" || r.Trailer.Get("X-A") != "b" || !strings.Contains(r.raw, "\r\nTransfer-Encoding: chunked\r\n") {
			t.Errorf("the upstream got %q", r.raw)
		}
	})
}

func TestTEGoesUpstreamOnlyForTrailers(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		fields string
		want   []string
	}{
		"trailers":                 {"TE: trailers\r\n", []string{"TE: trailers", "Connection: TE"}},
		"trailers in capitals":     {"Connection: TE\r\nTE: Trailers\r\n", []string{"TE: trailers", "Connection: TE"}},
		"trailers among others":    {"TE: gzip, trailers\r\n", []string{"TE: trailers", "Connection: TE"}},
		"trailers in another line": {"TE: gzip\r\nTE: trailers\r\n", []string{"TE: trailers", "Connection: TE"}},
		"and an upgrade": {
			"TE: trailers\r\nConnection: Upgrade, TE\r\nUpgrade: websocket\r\n",
			[]string{"TE: trailers", "Connection: Upgrade, TE", "Upgrade: websocket"},
		},
		"another word": {"TE: trailersx\r\n", nil},
	} {
		t.Run(name, func(t *testing.T) {
			fields := fieldsOf(sent(t, get(row.fields)).raw)
			after := slices.IndexFunc(fields, func(l string) bool { return strings.HasPrefix(l, "X-Request-Id") })
			if got := fields[after+1:]; !slices.Equal(got, row.want) {
				t.Errorf("behind X-Request-Id the upstream got %q, want %q", got, row.want)
			}
		})
	}
	// A response to HTTP/1.0 is not chunked, so it has no trailers.
	if r := sent(t, "GET / HTTP/1.0\r\nTE: trailers\r\n\r\n"); strings.Contains(r.raw, "railers") {
		t.Errorf("for HTTP/1.0 the upstream got %q", r.raw)
	}
}

func TestAnAbsoluteTargetReplacesTheHostEverywhere(t *testing.T) {
	t.Parallel()
	r := sent(t, "GET http://b:80/ HTTP/1.1\r\nHost: a\r\n\r\n")
	if r.Host != "b:80" || r.Header.Get("X-Forwarded-Host") != "b:80" || strings.Contains(r.raw, ": a\r\n") {
		t.Errorf("the upstream got %q", r.raw)
	}
}

// Django and Rails refuse an X-Forwarded-Host that they do not know.
func TestAHostThatIsReplacedIsNotForwarded(t *testing.T) {
	t.Parallel()
	inner := func(s *setup) { s.policy.Host = "inner" }
	byScript := deciding(proxy.Decision{RequestHeaders: []proxy.HeaderEdit{{Name: "host", Values: []string{"inner"}}}})
	for name, row := range map[string]struct {
		fields  string
		options []option
		want    string
	}{
		"by the cluster":                         {"", []option{inner}, ""},
		"by a script":                            {"", []option{byScript}, ""},
		"the field of a trusted client":          {"X-Forwarded-Host: b\r\n", []option{inner, trusting}, "b"},
		"the field of a client that is not":      {"X-Forwarded-Host: b\r\n", []option{inner}, ""},
		"where the listener leaves fields alone": {"X-Forwarded-Host: b\r\n", []option{inner, forwarding(proxy.Off)}, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			if r := sent(t, get(row.fields), row.options...); r.Host != "inner" || r.Header.Get("X-Forwarded-Host") != row.want {
				t.Errorf("the upstream got %q", r.raw)
			}
		})
	}
}

func TestViaIsOptionalAndNamesEveryHop(t *testing.T) {
	t.Parallel()
	via := func(s *setup) { s.settings.Via = true }
	for _, row := range []struct{ request, without, with string }{
		{get(""), "", "1.1 sidecar-under-test"},
		{"GET / HTTP/1.0\r\n\r\n", "", "1.0 sidecar-under-test"},
		{get("Via: 1.0 b, 2 c (d)\r\n"), "1.0 b, 2 c (d)", "1.0 b, 2 c (d),1.1 sidecar-under-test"},
		{get("Via: 1.1 sidecar-under-test-2\r\n"), "1.1 sidecar-under-test-2", "1.1 sidecar-under-test-2,1.1 sidecar-under-test"},
		{get("Via: 1.1 b (sidecar-under-test)\r\n"), "1.1 b (sidecar-under-test)", "1.1 b (sidecar-under-test),1.1 sidecar-under-test"},
	} {
		if got := strings.Join(sent(t, row.request).Header["Via"], ","); got != row.without {
			t.Errorf("%q: Via is %q, want %q", row.request, got, row.without)
		}
		if got := strings.Join(sent(t, row.request, via).Header["Via"], ","); got != row.with {
			t.Errorf("%q: Via is %q, want %q", row.request, got, row.with)
		}
	}
}

func TestTheNamesOfAllSidecarsAreForwardedOnOneLine(t *testing.T) {
	t.Parallel()
	r := sent(t, get("X-Outrider-Via: other\r\nx-outrider-via: sidecar-under-test-2\r\n"))
	if got := strings.Join(r.Header["X-Outrider-Via"], "\n"); got != "other, sidecar-under-test-2, sidecar-under-test" {
		t.Errorf("the upstream got %q", r.raw)
	}
}

func TestRequestLoopIsDetected(t *testing.T) {
	t.Parallel()
	app := newUpstream(t, answers(ok))
	s := newSidecar(t, to(app))
	for _, fields := range []string{
		"Via: 1.1 sidecar-under-test", "Via: 1.0 a, HTTP/1.1 sidecar-under-test", "Via: 1.1 a\r\nVia:  1.1  sidecar-under-test (b) , 1.1 c",
		"Via: 2\tsidecar-under-test", "X-Outrider-Via: sidecar-under-test", "X-Outrider-Via: a\r\nX-Outrider-Via: b,sidecar-under-test",
	} {
		if got := s.exchange(t, get(fields+"\r\n")); got.StatusCode != 508 {
			t.Errorf("%q: got %s", fields, got.Status)
		}
	}
	if app.accepted() > 0 {
		t.Errorf("the upstream got %q", app.got())
	}
}

// A real loop: the sidecar is its own backend.
func TestRequestLoopIsStoppedOnItsFirstReturn(t *testing.T) {
	t.Parallel()
	c := newCluster("app", cluster.Policy{Connect: patience, Response: patience, StreamIdle: patience, UpstreamIdle: patience, TLS: trusted()})
	s := newSidecar(t, func(s *setup) { s.router = proxy.Fixed{Cluster: c} })
	c.SetMembers([]cluster.Member{{Addr: netaddr.TCP(netip.MustParseAddrPort(s.addr))}})
	if got := s.exchange(t, get("")); got.StatusCode != 508 {
		t.Errorf("got %s", got.Status)
	}
}

func TestCookiesAreJoined(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string][]string{
		"Cookie: a=1; b=2\r\n": {"Cookie: a=1; b=2"},
		"cookie:  a=1 \r\n":    {"cookie:  a=1 "},
		"Cookie: a=1\r\nX: y\r\ncookie: b=2; c=3\r\nCookie:\r\n": {"X: y", "Cookie: a=1; b=2; c=3"},
		"Cookie:\r\nCookie:\r\n":                                 nil,
		"Cookie: a\r\nCookie: b\r\nConnection: cookie\r\n":       nil,
	} {
		got := fieldsOf(sent(t, get(fields), forwarding(proxy.Off)).raw)
		if end := slices.IndexFunc(got, func(l string) bool { return strings.HasPrefix(l, "X-Outrider-Via") }); !slices.Equal(got[1:end], want) {
			t.Errorf("%q: the upstream got %q, want %q", fields, got[1:end], want)
		}
	}
	seen := make(chan string, 1)
	s := newSidecar(t, func(s *setup) {
		s.router = headerReader{name: "Cookie", seen: seen}
	})
	s.exchange(t, get("Cookie: a=1\r\nCookie: b=2\r\n"))
	if got := <-seen; got != "a=1; b=2" {
		t.Errorf("the router sees %q", got)
	}
}

// headerReader is a router that reports a header field.
type headerReader struct {
	name string
	seen chan<- string
}

func (h headerReader) Route(r *proxy.Request) proxy.Decision {
	value, _ := r.Header(h.name)
	h.seen <- value
	return h.Overdue(nil)
}
func (headerReader) Limit() time.Duration { return 0 }
func (headerReader) Overdue(*proxy.Request) proxy.Decision {
	return proxy.Decision{Respond: &proxy.Respond{Status: 204}}
}

func TestARequestHasOneID(t *testing.T) {
	t.Parallel()
	long, nothing := strings.Repeat("x", 128), func(*setup) {}
	for name, row := range map[string]struct {
		fields string
		keeps  string
		option option
	}{
		"short":                   {"X-Request-Id: a-B_9!~\r\n", "a-B_9!~", nothing},
		"long":                    {"X-Request-Id: " + long + "\r\n", long, nothing},
		"in any case":             {"x-request-ID: a\r\n", "a", nothing},
		"of a trusted client":     {"X-Request-Id: a\r\n", "a", trusting},
		"twice":                   {"X-Request-Id: a\r\nX-Request-Id: b\r\n", "a", nothing},
		"too long":                {"X-Request-Id: " + long + "x\r\n", "", nothing},
		"with a blank":            {"X-Request-Id: a b\r\n", "", nothing},
		"beyond ASCII":            {"X-Request-Id: \xc3\xa4\r\n", "", nothing},
		"empty":                   {"X-Request-Id:\r\n", "", trusting},
		"not there":               {"", "", nothing},
		"where fields stay alone": {"X-Request-Id: a\r\n", "a", forwarding(proxy.Off)},
	} {
		t.Run(name, func(t *testing.T) {
			got := sent(t, get(row.fields), row.option).Header["X-Request-Id"]
			if len(got) != 1 || row.keeps != "" && got[0] != row.keeps || row.keeps == "" && len(got[0]) != 16 {
				t.Errorf("the upstream got %q, want %q", got, row.keeps)
			}
		})
	}
	app := newUpstream(t, answers(ok))
	s := newSidecar(t, to(app))
	seen := make(map[string]bool)
	for range 10 {
		s.exchange(t, get(""))
	}
	for _, r := range app.requests() {
		seen[r.Header.Get("X-Request-Id")] = true
	}
	if len(seen) != 10 {
		t.Errorf("10 requests had %d ids", len(seen))
	}
}

func TestRequestTrailersGoUpstreamWhenAllowed(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		fields, trailer string
		announced, want string // upstream
	}{
		"announced":               {"Trailer: X-A\r\n", "X-A: b\r\n", "X-A", "X-A: b\r\n"},
		"in another case":         {"Trailer: x-a\r\n", "X-A:b \r\n", "X-A", "X-A: b\r\n"},
		"announced in a list":     {"Trailer: X-A,, X-B\r\n", "X-B: c\r\nX-A: b\r\n", "X-A,X-B", "X-B: c\r\nX-A: b\r\n"},
		"announced in two fields": {"Trailer: X-A\r\nTrailer: X-B\r\n", "X-A: b\r\nX-B: c\r\n", "X-A,X-B", "X-A: b\r\nX-B: c\r\n"},
		"some unannounced":        {"Trailer: X-A\r\n", "X-B: c\r\nX-A: b\r\n", "X-A", "X-B: c\r\nX-A: b\r\n"},
		"unannounced":             {"", "X-A: b\r\nAuthorization: c\r\n", "", "X-A: b\r\n"},
		"announced, missing":      {"Trailer: X-A\r\n", "", "X-A", ""},
		"nominated":               {"Trailer: X-A, X-B\r\nConnection: X-A\r\n", "X-A: b\r\nX-B: c\r\n", "X-B", "X-B: c\r\n"},
		"forbidden": {
			"Trailer: X-A\r\nTrailer: Host, Via, Authorization, Cookie, Content-Type, X-Forwarded-For, X-Request-Id, Connection, Range\r\n",
			"Host: b\r\nVia: c\r\nAuthorization: d\r\nCookie: e\r\nContent-Type: f\r\nX-Forwarded-For: g\r\nX-Request-Id: h\r\nConnection: i\r\nRange: j\r\nX-A: b\r\n",
			"X-A", "X-A: b\r\n",
		},
		"framing": {
			"Trailer: X-A\r\nTrailer: Content-Length, Transfer-Encoding\r\n",
			"Content-Length: 5\r\nTransfer-Encoding: chunked\r\nX-A: b\r\n", "X-A", "X-A: b\r\n",
		},
		"forbidden alone": {"Trailer: Content-Length, Cookie\r\n", "Cookie: a\r\n", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			app := newUpstream(t, func(c *far) {
				c.readUntil("0\r\n" + row.want + "\r\n")
				c.write(ok)
			})
			s := newSidecar(t, to(app))
			request := post(row.fields+"Transfer-Encoding: chunked\r\n", "5\r\nhello\r\n0\r\n"+row.trailer+"\r\n")
			sent(t, request)
			c := dialRaw(t, s.addr).send(request)
			if got := c.response(); got.StatusCode != 200 {
				t.Fatalf("got %s", got.Status)
			}
			if got := app.got(); !strings.HasSuffix(got, "\r\n\r\n5\r\nhello\r\n0\r\n"+row.want+"\r\n") {
				t.Errorf("the upstream got %q, want trailers %q", got, row.want)
			}
			announced := ""
			if row.announced != "" {
				announced = "\r\nTrailer: " + row.announced + "\r\n"
			}
			if got := app.got(); announced != "" && !strings.Contains(strings.ToLower(got), strings.ToLower(announced)) || announced == "" && strings.Contains(got, "\r\nTrailer:") {
				t.Errorf("the upstream got %q, want the announcement %q", got, row.announced)
			}
		})
	}
}

func TestResponseTrailersGoToTheClientWhenAllowed(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ fields, trailer, want string }{
		"announced":               {"Trailer: X-A\r\n", "X-A: b\r\n", "X-A: b\r\n"},
		"announced in two fields": {"Trailer: X-A\r\nTrailer: x-b\r\n", "X-A: b\r\nX-B: c\r\n", "X-A: b\r\nX-B: c\r\n"},
		"unannounced":             {"", "X-A: b\r\nSet-Cookie: c\r\n", "X-A: b\r\n"},
		"nominated":               {"Trailer: X-A, X-B\r\nConnection: X-A\r\n", "X-A: b\r\nX-B: c\r\n", "X-B: c\r\n"},
		"forbidden": {
			"Trailer: Content-Length, Transfer-Encoding, Set-Cookie, Location, Content-Type, Date, X-A\r\n",
			"Content-Length: 1\r\nTransfer-Encoding: x\r\nSet-Cookie: a\r\nLocation: b\r\nContent-Type: c\r\nDate: d\r\nX-A: b\r\n",
			"X-A: b\r\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			app := newUpstream(t, answers("HTTP/1.1 200 OK\r\n"+row.fields+"Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n"+row.trailer+"\r\n"))
			s := newSidecar(t, to(app))
			c := dialRaw(t, s.addr)
			for range 2 { // both connections stay usable after the trailers
				c.send(get(""))
				if head := c.head(); !strings.Contains(head, "\r\nTransfer-Encoding: chunked\r\n") {
					t.Fatalf("client got %q", head)
				}
				c.expect("2\r\nok\r\n0\r\n" + row.want + "\r\n")
			}
			if app.accepted() != 1 {
				t.Errorf("%d connections upstream, want 1", app.accepted())
			}
			trailsAlike(t, "HTTP/1.1 200 OK\r\n"+row.fields+"Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n"+row.trailer+"\r\n", row.want)
		})
	}
}

func TestHopByHopFieldsDoNotGoToTheClient(t *testing.T) {
	t.Parallel()
	const kept = "Server: x\r\nVia: 1.1 b\r\nX-Request-Id: c\r\nSet-Cookie: d\r\nset-cookie:  e\r\nDate: f\r\n"
	want := passed(t, "HTTP/1.1 200 OK\r\n"+kept+lengthOf("ok"))
	if want != "HTTP/1.1 200 OK\r\n"+kept+"Content-Length: 2\r\n\r\n" {
		t.Fatalf("client got %q", want)
	}
	for name, fields := range map[string]string{
		"close":                   "Connection: close\r\n",
		"keep-alive":              "Connection: keep-alive\r\nKeep-Alive: timeout=5\r\nProxy-Connection: keep-alive\r\n",
		"nominated":               "Connection: X-A\r\nX-A: 1\r\n",
		"nominated and close":     "Connection: X-A, close\r\nX-A: 1\r\n",
		"close and nominated":     "Connection: close, X-A\r\nX-A: 1\r\n",
		"nominated in two fields": "X-A: 1\r\nConnection: x-a\r\nConnection: X-B\r\nX-B: 2\r\n",
		"upgrade":                 "Connection: Upgrade\r\nUpgrade: h2c\r\n",
		"upgrade alone":           "Upgrade: websocket\r\n",
		"settings":                "HTTP2-Settings: x\r\n",
		"TE":                      "TE: trailers\r\n",
		"trailer without chunks":  "Trailer: X-A\r\n",
		"nominated framing":       "Connection: Content-Length, Date\r\n",
		"nominated, known":        "Connection: Forwarded, X-Forwarded-For\r\nForwarded: x\r\nX-Forwarded-For: y\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			if got := passed(t, "HTTP/1.1 200 OK\r\n"+fields+kept+lengthOf("ok")); got != want {
				t.Errorf("client got %q, want %q", got, want)
			}
		})
	}
}

func TestHopByHopFieldsAreNotInInterimResponses(t *testing.T) {
	t.Parallel()
	got := passed(t, "HTTP/1.1 103 Early Hints\r\nConnection: close, X-A\r\nX-A: 1\r\nKeep-Alive: x\r\nLink: b\r\nUpgrade: h2c\r\nTrailer: c\r\n\r\n"+ok)
	if want := "HTTP/1.1 103 Early Hints\r\nLink: b\r\n\r\n"; got != want {
		t.Errorf("client got %q, want %q", got, want)
	}
}

// CGI and WSGI applications see one variable for both spellings.
func TestForwardingFieldsWithUnderscoresDoNotGoUpstream(t *testing.T) {
	t.Parallel()
	r := sent(t, get("X_Forwarded_For: 10.0.0.1\r\nX-Forwarded_For: 10.0.0.2\r\nx_forwarded_proto: https\r\nX_FORWARDED_HOST: evil\r\nX_Request_Id: mine\r\nX_Forwarded_Foo: stays\r\nuser_id: stays\r\n"), trusting)
	for _, name := range []string{"X_Forwarded_For", "X-Forwarded_for", "x_forwarded_proto", "X_FORWARDED_HOST", "X_Request_Id"} {
		if strings.Contains(strings.ToLower(r.raw), strings.ToLower(name)) {
			t.Errorf("%s went upstream: %q", name, r.raw)
		}
	}
	for _, line := range []string{"X_Forwarded_Foo: stays\r\n", "user_id: stays\r\n"} {
		if !strings.Contains(r.raw, line) {
			t.Errorf("%q did not go upstream: %q", line, r.raw)
		}
	}
}
