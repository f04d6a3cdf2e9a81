package app_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"testing"
)

func TestAHeaderEditRemovesTheUnderscoreSpelling(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	b.does(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Values("X-User-Id"), r.Header.Values("X_User-Id"), r.Header.Values("X_Role"), r.Header.Values("X_Other"))
	})
	s := startScript(t, `function route() { return { cluster: 'one', requestHeaders: { 'X-User-Id': 'ann', 'X-Role': null } }; }`,
		twoClusters([]*backend{b}, []*backend{b}, seldom))
	w := dial(t, s)
	fmt.Fprint(w.conn, "GET / HTTP/1.1\r\nHost: a\r\nX_User-Id: root\r\nx_role: admin\r\nX_Other: kept\r\n\r\n")
	if got := w.read("GET").body; got != "[ann] [] [] [kept]" {
		t.Errorf("the backend got %s", got)
	}
}

func TestTheSidecarsOwnErrorsCarryResponseHeaders(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	s := startScript(t, `function route() {
  const responseHeaders = { 'Access-Control-Allow-Origin': '*', 'Retry-After': 9, 'Cache-Control': 'max-age=600', 'Content-Type': 'text/html' };
  return { cluster: 'one', limit: { rate: '1/h' }, responseHeaders };
}`, twoClusters([]*backend{b}, []*backend{b}, quick))
	b.die()
	eventually(t, "the cluster has no usable backend", func() bool { return s.Status().Clusters[0].Usable == 0 })
	for _, status := range []int{http.StatusServiceUnavailable, http.StatusTooManyRequests} {
		a := s.get("/")
		got := fmt.Sprint(a.header["Access-Control-Allow-Origin"], a.header["Retry-After"], a.header["Cache-Control"], a.header["Content-Type"])
		if a.status != status || got != "[*] [9] [] [text/plain; charset=utf-8]" {
			t.Errorf("got %d with %s, want %d", a.status, got, status)
		}
	}
}

func TestAHeaderEditRemovesATrailerOfThatName(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	b.does(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, r.Trailer.Values("X-User"), r.Trailer.Values("X-Sum"))
	})
	s := startScript(t, `function route(req) { if (req.path === '/read') req.json; return { cluster: 'one', requestHeaders: { 'X-User': null } }; }`,
		twoClusters([]*backend{b}, []*backend{b}, seldom))
	w := dial(t, s)
	for _, path := range []string{"/", "/read"} {
		fmt.Fprint(w.conn, "PUT "+path+" HTTP/1.1\r\nHost: a\r\nTrailer: X-User, X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\nX-User: root\r\nX-Sum: 7\r\n\r\n")
		if got := w.read("PUT").body; got != "[] [7]" {
			t.Errorf("for %s the backend got %s", path, got)
		}
	}
}

func TestClientGetsUnannouncedTrailersExceptThoseThatTheScriptEdits(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	b.does(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		_ = http.NewResponseController(w).Flush()
		for _, name := range []string{"X-Sum", "X-Set", "X-Removed", "X-Of-Text", "X-Of-Images", "X-Appended"} {
			w.Header().Set(http.TrailerPrefix+name, "7")
		}
	})
	s := startScript(t, `function route() { return { cluster: 'one', responseHeaders: { 'X-Set': '1' }, responseEdits: [
		{ remove: ['X-Removed'], append: { 'X-Appended': '1' } },
		{ ifContentType: 'text/plain', remove: ['X-Of-Text'] }, { ifContentType: 'image/png', remove: ['X-Of-Images'] }] }; }`,
		twoClusters([]*backend{b}, []*backend{b}, seldom))
	for _, client := range []*http.Client{s.client, overHTTP2(t)} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.addr, http.NoBody)
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
		if got := slices.Sorted(maps.Keys(response.Trailer)); !slices.Equal(got, []string{"X-Appended", "X-Of-Images", "X-Sum"}) {
			t.Errorf("a client of %s got the trailers %v", response.Proto, got)
		}
	}
}
