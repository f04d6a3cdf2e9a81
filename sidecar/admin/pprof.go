package admin

import (
	"net/http"
	"net/http/pprof"
)

// pprofRoutes returns Go's profiles (https://pkg.go.dev/net/http/pprof). They always need the
// token, because they reveal data from the memory of the process.
func pprofRoutes() routes {
	const root = "/debug/pprof/"
	all := routes{
		{method: http.MethodGet, path: root, handle: pprof.Index, needsToken: true, tokenOnly: true},
		{method: http.MethodGet, path: root + "profile", handle: pprof.Profile, needsToken: true, tokenOnly: true, lasts: true},
		{method: http.MethodGet, path: root + "trace", handle: pprof.Trace, needsToken: true, tokenOnly: true, lasts: true},
		{method: http.MethodGet, path: root + "symbol", handle: pprof.Symbol, needsToken: true, tokenOnly: true},
	}
	for _, name := range []string{"allocs", "block", "goroutine", "heap", "mutex", "threadcreate"} {
		all = append(all, route{method: http.MethodGet, path: root + name, handle: pprof.Handler(name).ServeHTTP, needsToken: true, tokenOnly: true})
	}
	return all
}
