package app_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// caching returns the status, Vary and Cache-Control of the response to a GET with further header lines.
func caching(t *testing.T, s *sidecar, path, lines string) string {
	t.Helper()
	w := dial(t, s)
	fmt.Fprintf(w.conn, "GET %s HTTP/1.1\r\nHost: shop\r\n%s\r\n", path, lines)
	a := w.read("GET")
	return fmt.Sprintf("%d|%s|%s", a.status, strings.Join(a.header["Vary"], ";"), strings.Join(a.header["Cache-Control"], ";"))
}

const appendsLists = "responseEdits: { append: { Vary: 'Origin', 'Cache-Control': 'private' } }"

func TestAddedHeadersKeepTheRulesThatACacheHas(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	b.does(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Vary"], w.Header()["Cache-Control"] = r.Header["Vary"], r.Header["Cache-Control"]
		if r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotModified)
		}
	})
	s := startScript(t, `function route(req) {
  if (req.path === '/append') return { cluster: 'one', `+appendsLists+` };
  if (req.path === '/respond') return { respond: { status: 304 }, `+appendsLists+` };
  if (req.path === '/moved') return { respond: { status: 301, headers: { Location: '/' } } };
  return req.path === '/' ? 'one' : null;
}`, twoClusters([]*backend{b}, []*backend{b}, seldom)+"dev: true\n")
	const stored, explain = "If-None-Match: *\r\n", "X-Outrider-Explain: 1\r\n"
	for _, row := range [][3]string{
		{"/append", "", "200|Origin|private"},
		{"/append", stored, "304||"},
		{"/append", stored + "Vary: Cookie\r\n", "304|Cookie, Origin|"},
		{"/append", stored + "Cache-Control: no-cache\r\n", "304||no-cache, private"},
		{"/respond", stored, "304|Origin|private"},
		{"/", "", "200||"},
		{"/", explain, "200||private"},
		{"/", explain + "Cache-Control: no-store\r\nCache-Control: private=\"A, B\"\r\n", `200||no-store, private="A, B", private`},
		{"/", explain + stored, "304||no-cache, private"},
		{"/append", explain, "200|Origin|private"},
		{"/moved", explain, "301||private"},
		{"/no-route", explain, "404||private"},
	} {
		if got := caching(t, s, row[0], row[1]); got != row[2] {
			t.Errorf("%q: got %s", row, got)
		}
	}
}

func TestAFolderTellsCachesWhatTheyMayKeep(t *testing.T) {
	t.Parallel()
	for _, row := range [][3]string{
		{appendsLists, "/a.css", "304|Origin|private"},
		{"", "/a.css", "304||"},
		{"", "/new.css", "404||no-cache"},
		{"responseEdits: { default: { 'Cache-Control': 'max-age=5' } }", "/new.css", "404||max-age=5"},
	} {
		s, dir := startSite(t, "{ cluster: 'site', "+row[0]+" }")
		writeFile(t, dir+"/a.css", "a {}")
		if got := caching(t, s, row[1], "If-None-Match: *\r\n"); got != row[2] {
			t.Errorf("%q: got %s", row, got)
		}
	}
}
