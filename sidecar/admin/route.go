package admin

import (
	"net/http"
	"slices"
	"strings"
)

// route is an endpoint. GET routes also accept HEAD. Several routes can have the same path.
type route struct {
	method string
	path   string // with * at its end for any further segment
	handle http.HandlerFunc

	needsToken bool // reveals request data, so it needs the token even from loopback
	readsBody  bool // the handler reads the body; for other write requests it must be empty
	lasts      bool // the handler may wait or stream for minutes, and bounds its own memory
	public     bool // reveals nothing about the sidecar, or authorizes the sender itself
	static     bool // a file of the dashboard, which is the same for all sidecars
	tokenOnly  bool // needs the token; a signed-in browser is not enough
}

func (r route) matches(path string) bool {
	if parent, wild := strings.CutSuffix(r.path, "*"); wild {
		segment, below := strings.CutPrefix(path, parent)
		return below && segment != "" && !strings.Contains(segment, "/")
	}
	return path == r.path
}

func (r route) methods() []string {
	if r.method == http.MethodGet {
		return []string{http.MethodGet, http.MethodHead}
	}
	return []string{r.method}
}

// routes are matched exactly: net/http's ServeMux would redirect similar paths and return errors
// as plain text.
type routes []route

// find returns the route for r, or an error response if there is none.
func (all routes) find(r *http.Request) (route, *errorResponse) {
	var allowed []string
	for _, one := range all {
		if !one.matches(r.URL.Path) {
			continue
		}
		if slices.Contains(one.methods(), r.Method) {
			return one, nil
		}
		allowed = append(allowed, one.methods()...)
	}
	if len(allowed) == 0 {
		no := newError(http.StatusNotFound, "there is no endpoint %q", r.URL.Path)
		no.Paths = all.list()
		return route{}, no
	}
	allow := strings.Join(allowed, ", ")
	return route{}, newError(http.StatusMethodNotAllowed, "%s accepts %s, not %q", r.URL.Path, allow, r.Method).withHeader("Allow", allow)
}

// list returns every route as "GET /status", except the files of the dashboard.
func (all routes) list() []string {
	var list []string
	for _, one := range all {
		if !strings.HasPrefix(one.path, "/"+dashboardDir+"/") {
			list = append(list, one.method+" "+one.path)
		}
	}
	return list
}
