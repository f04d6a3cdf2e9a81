package app_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/app"
)

const forwardingAuthentication = `
function route(req, ctx) {
  const own = JSON.parse(req.headers.get('own') ?? '{}');
  const a = ctx.ask('two', { path: req.path, headers: { ...req.headers, ...own } });
  const headers = { 'Set-Cookie': a.headers.getSetCookie(), 'X-Asked': a.headers.get('X-Asked') };
  return a.status === 200 ? { cluster: 'one', responseHeaders: headers } : { respond: { status: a.status, headers } };
}
`

// echoingFields responds with the fields that the path lists, such as /Host/Cookie, after an interim response.
func echoingFields(w http.ResponseWriter, r *http.Request) {
	w.WriteHeader(http.StatusEarlyHints)
	var seen []string
	for name := range strings.SplitSeq(r.URL.Path[1:], "/") {
		seen = append(seen, strings.Join(r.Header.Values(name), " & "))
	}
	w.Header().Set("X-Asked", "["+strings.Join(seen, "|")+"]")
	if r.Header.Get("Refresh") != "" {
		w.Header()["Set-Cookie"] = []string{"a=secret-1; Expires=Thu, 01 Jan 2032 00:00:00 GMT", "b=secret-2"}
	}
	if r.Header.Get("Refresh") == "refused" {
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func startForwardAuthentication(t *testing.T, more string) *sidecar {
	t.Helper()
	service := newBackend(t, "two")
	service.does(echoingFields)
	return startScript(t, forwardingAuthentication, twoClusters(newBackends(t, "one"), []*backend{service}, seldom)+more)
}

func TestClientCannotForgeForwardingHeadersOfASubrequest(t *testing.T) {
	t.Parallel()
	stranger, proxy := startForwardAuthentication(t, ""), startForwardAuthentication(t, "trusted_proxies: [127.0.0.1]\n")
	for _, c := range []struct{ name, sent, own, fromStranger, fromProxy string }{
		{"X-Forwarded-Proto", "", "https", "https", "https"},
		{"X-Forwarded-Proto", "https", "", "http", "https"},
		{"X-Forwarded-Host", "evil.test", "shop.test", "shop.test", "shop.test"},
		{"X-Forwarded-For", "192.0.2.1", "", "127.0.0.1", "192.0.2.1, 127.0.0.1"},
		{"X-Forwarded-For", "192.0.2.1", "192.0.2.2", "192.0.2.2", "192.0.2.2"},
		{"X-Real-Ip", "192.0.2.1", "", "", "192.0.2.1"},
		{"X-Real-Ip", "127.0.0.1", "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		{"X-Forwarded-Uri", "/public", "", "", "/public"},
		{"X-Forwarded-Uri", "/public\xff", "/public\uFFFD", "", "/public\uFFFD"},
		{"X_forwarded_uri", "/public", "", "", "/public"},
		{"X-Forwarded-Uri", "/X-Forwarded-Uri", "/X-Forwarded-Uri", "/X-Forwarded-Uri", "/X-Forwarded-Uri"},
		{"X-Forwarded-Method", "GET", "GET", "GET", "GET"},
		{"Forwarded", "for=192.0.2.1", "", "", "for=192.0.2.1, for=127.0.0.1"},
		{"X-Request-Id", "mine", "", "mine", "mine"},
		{"Content-Type", "text/plain", "", "text/plain", "text/plain"},
		{"Proxy-Authorization", "Basic eDp5", "", "", ""},
	} {
		var fields [][2]string
		if c.sent != "" {
			fields = append(fields, [2]string{c.name, c.sent})
		}
		if c.own != "" {
			fields = append(fields, [2]string{"Own", fmt.Sprintf("{%q:%q}", c.name, c.own)})
		}
		for s, want := range map[*sidecar]string{stranger: c.fromStranger, proxy: c.fromProxy} {
			if a := s.ask("/"+c.name, fields...); a.status != http.StatusOK || a.header.Get("X-Asked") != "["+want+"]" {
				t.Errorf("%+v: got %d %q, want %q", c, a.status, a.header.Get("X-Asked"), want)
			}
		}
	}
}

func TestASubrequestWithTheClientsHeadersHasNoBodyAndOneCookieField(t *testing.T) {
	t.Parallel()
	s := startForwardAuthentication(t, "")
	for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.addr+"/Content-Length/Expect/Cookie", strings.NewReader("body"))
		if err != nil {
			t.Fatal(err)
		}
		request.Header = http.Header{"Cookie": {"a=1", "b=2"}, "Expect": {"100-continue"}}
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if got := response.Header.Get("X-Asked"); response.StatusCode != http.StatusOK || got != "[||a=1; b=2]" {
			t.Errorf("%s: got %d %s", protocol, response.StatusCode, got)
		}
	}
}

func TestSubrequestCookiesReachTheClientSeparatelyAndAreNotRecorded(t *testing.T) {
	t.Parallel()
	s := startForwardAuthentication(t, "")
	want := []string{"a=secret-1; Expires=Thu, 01 Jan 2032 00:00:00 GMT", "b=secret-2"}
	for refresh, status := range map[string]int{"accepted": http.StatusOK, "refused": http.StatusUnauthorized} {
		if a := s.ask("/x", [2]string{"Refresh", refresh}); a.status != status || !slices.Equal(a.header.Values("Set-Cookie"), want) {
			t.Errorf("%s: got %d %q", refresh, a.status, a.header.Values("Set-Cookie"))
		}
	}
	entries, c := s.recorded()
	if text := fmt.Sprint(entries); strings.Contains(text, "secret-") {
		t.Errorf("a cookie was recorded: %s", text)
	}
	if r, err := app.ReplayDecisions(c, c.Script.File, slices.Values(entries)); err != nil || r.Moves.Compared != 2 || r.Moves.Moved != 0 || r.Moves.Unknown != 0 {
		t.Errorf("replay: %+v, %v", r, err)
	}
}

// The proxy's errors have status 200 for gRPC clients, which a script would take for permission.
func TestASubrequestWithTheHeadersOfAGRPCCallFailsWithAStatus(t *testing.T) {
	t.Parallel()
	service := newBackend(t, "two")
	service.does(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	s := startScript(t, `function route(req, ctx) {
  return { respond: { body: String(ctx.ask('two', { method: 'POST', headers: { ...req.headers, 'Content-Type': 'application/grpc' } }).status) } };
}`, twoClusters(newBackends(t, "one"), []*backend{service}, seldom))
	if a := s.get("/"); a.body != "502" {
		t.Errorf("the script got status %s", a.body)
	}
}

func TestAClientCannotRemoveTheOtherReadingFromASubrequest(t *testing.T) {
	t.Parallel()
	service := newBackend(t, "two")
	service.does(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Forwarded-Uri") == "/private/a" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	s := startScript(t, `function route(req, ctx) {
		const { status } = ctx.ask('two', { headers: { 'X-Forwarded-Uri': req.path } });
		return status === 200 ? 'one' : { respond: { status } };
	}`, twoClusters(newBackends(t, "one"), []*backend{service}, seldom))
	for path, want := range map[string]int{"/private//a": http.StatusBadRequest, "/public//a": http.StatusOK} {
		if got := s.ask(path, [2]string{"X-Forwarded-Uri", "/private/a"}).status; got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
}
