package app_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestAnAppMayCallItselfWithItsVisitorsHeaders(t *testing.T) {
	t.Parallel()
	const script = `function route(req, ctx) {
  if (req.path === '/other') return 'other';
  if (req.path === '/moved') return { cluster: 'app', on: { 410: 'other' } };
  if (req.path === '/file') return { cluster: 'files', on: { 404: 'app' } };
  if (req.path === '/closed' || ctx.ask('other', { path: '/' }).status !== 200) return { respond: { status: 401 } };
  return 'app';
}`
	for _, via := range []bool{false, true} {
		own, other := newBackend(t, "app"), newBackend(t, "other")
		s := startScript(t, script, fmt.Sprintf("app: %s\nvia: %t\nclusters:\n  other: { backends: %s }\n  files: { folder: %q }\n",
			own.addr, via, list(other), t.TempDir()))
		own.does(func(w http.ResponseWriter, r *http.Request) {
			rest, calls := strings.CutPrefix(r.URL.Path, "/page")
			if rest == "/moved" && !calls {
				w.WriteHeader(http.StatusGone)
			}
			if !calls {
				return
			}
			request, _ := http.NewRequestWithContext(r.Context(), http.MethodGet, "http://"+s.addr+rest, http.NoBody)
			for name := range r.Header { // only the first line of each, as many apps do
				request.Header.Set(name, r.Header.Get(name))
			}
			a, err := s.do(request)
			if err != nil {
				t.Error(err)
				return
			}
			w.WriteHeader(a.status)
			io.WriteString(w, a.body)
		})
		for path, want := range map[string]int{
			"/page/api": 200, "/page/page/api": 200, "/page/page/page/api": 508,
			"/other": 200, "/page/other": 508, "/moved": 200, "/page/moved": 508,
			"/page/file": 200, "/page/closed": 401,
		} {
			if a := s.get(path); a.status != want {
				t.Errorf("via: %t: %s gets %d, want %d: %s", via, path, a.status, want, a.body)
			}
		}
	}
}
