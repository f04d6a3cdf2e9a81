package app_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

const askingWithAllHeaders = `
function route(req, ctx) {
  const { status, headers } = ctx.ask('two', { headers: { ...req.headers } });
  if (status !== 200) return { respond: { status } };
  return { cluster: 'one', requestHeaders: { 'X-Groups': headers.get('x-groups') }, responseHeaders: { 'Set-Cookie': headers.getSetCookie() } };
}
`

// Sessions that hold tokens with many groups are split into cookies of 4 KB.
func TestLargeSessionsPassForwardAuthentication(t *testing.T) {
	t.Parallel()
	var cookies []string
	for i := range 8 {
		cookies = append(cookies, fmt.Sprintf("session_%d=%s", i, strings.Repeat("s", 4000)))
	}
	session, groups := strings.Join(cookies, "; "), strings.Repeat("g", 20000)
	one, two := newBackend(t, "one"), newBackend(t, "two")
	one.does(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Groups") != groups {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	two.does(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Set-Cookie"], w.Header()["X-Groups"] = cookies, []string{groups}
		if r.Header.Get("Cookie") != session {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	s := startScript(t, askingWithAllHeaders, twoClusters([]*backend{one}, []*backend{two}, seldom))
	for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.addr, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Cookie", session)
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if got := response.Header.Values("Set-Cookie"); response.StatusCode != http.StatusOK || !slices.Equal(got, cookies) {
			t.Errorf("%s: got %s with %d cookies", protocol, response.Status, len(got))
		}
	}
}

// The called sidecar responds with 200 itself to a gRPC call that fails, and to OPTIONS at its last hop.
func TestClientHeadersCannotBypassForwardAuthentication(t *testing.T) {
	t.Parallel()
	auth := startServicePort(t, "", "")
	auth.app.does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	s := startScript(t, `function route(req, ctx) {
  return { respond: { body: String(ctx.ask('orders', { method: req.headers.get('method'), headers: { ...req.headers } }).status) } };
}`, fmt.Sprintf(`
name: shop-1
listen: 127.0.0.1:0
service: { name: shop, listen: "127.0.0.1:0", calls: [orders] }
gossip: { listen: "127.0.0.1:0", secret_file: %q, join: [%q] }
`, auth.keyFile, auth.Peers().Self.Address))
	for _, c := range []struct{ method, name, value string }{
		{"GET", "Content-Type", "application/grpc"},
		{"POST", "Content-Type", "application/grpc+proto"},
		{"OPTIONS", "Max-Forwards", "0"},
		{"OPTIONS", "Max-Forwards", "1"},
		{"GET", "Get", "a name that is also a method of req.headers"},
	} {
		if a := s.ask("/", [2]string{"Method", c.method}, [2]string{c.name, c.value}); a.body != "401" {
			t.Errorf("%+v: the script got status %s", c, a.body)
		}
	}
}

func TestAClientCannotReplaceAHeaderOfASubrequestByAnotherSpelling(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Got", fmt.Sprint(r.Header["X-User"], r.Header["X_user"]))
	})
	s := startScript(t, `function route(req, ctx) {
  const { status, headers } = ctx.ask('two', { headers: { ...req.headers, [req.query.get('name')]: req.query.get('value') } });
  return { respond: { body: status + ' ' + headers.get('x-got') } };
}`, twoClusters(newBackends(t, "one"), []*backend{two}, seldom))
	for _, c := range []struct {
		own  string
		sent [][2]string
		want string
	}{
		{"name=x_user&value=ann", [][2]string{{"x-user", "root"}}, "200 [] [ann]"},
		{"name=x-user&value=ann", [][2]string{{"x_user", "root"}}, "200 [ann] []"},
		{"name=X_User&value=ann", [][2]string{{"x-user", "root"}, {"x_user", "ann"}}, "200 [] [ann]"},
		{"name=x_user", [][2]string{{"x-user", "root"}}, "200 [] []"},
		{"name=x_user", [][2]string{{"x-user", "root"}, {"x_user", "eve"}}, "200 [] []"},
		{"name=x-user", [][2]string{{"x-user", "eve"}, {"x_user", "root"}}, "200 [] []"},
		{"name=other", [][2]string{{"x-user", "ann"}, {"x_user", "ann"}}, "200 [ann] [ann]"},
		{"name=x_user&value=ann", [][2]string{{"x_user", "ann"}, {"x-user", "root"}}, "400 null"},
		{"name=x-user&value=ann", [][2]string{{"x_user", "root"}, {"x-user", "ann"}}, "400 null"},
	} {
		if a := s.ask("/?"+c.own, c.sent...); a.body != c.want {
			t.Errorf("%s, and the client sends %v: got %q, want %q", c.own, c.sent, a.body, c.want)
		}
	}
}

func TestSubrequestHostDefaultsToTheClientsHost(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("X-Got", r.Host) })
	s := startScript(t, `function route(req, ctx) {
  return { respond: { body: ctx.ask('two', { headers: { ...req.headers, host: undefined } }).headers.get('x-got') } };
}`, twoClusters(newBackends(t, "one"), []*backend{two}, seldom))
	if a := s.ask("/"); a.body != s.addr {
		t.Errorf("got %d %q, want %s", a.status, a.body, s.addr)
	}
}

// Node and Python write header values in Latin-1.
func TestNamesInLatin1FromAnAuthenticationServiceStayDistinct(t *testing.T) {
	t.Parallel()
	two := newBackend(t, "two")
	two.does(func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["X-User"] = []string{"m\xfcller", "m\xf6ller", "mäller"}
	})
	s := startScript(t, `function route(req, ctx) { return { respond: { body: ctx.ask('two').headers.get('x-user') } }; }`,
		twoClusters(newBackends(t, "one"), []*backend{two}, seldom))
	if a := s.ask("/"); a.body != "müller, möller, mäller" {
		t.Errorf("got %q", a.body)
	}
}
