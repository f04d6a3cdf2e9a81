package admin

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
)

// dashboardFiles contains the files of the dashboard, which browsers use without a build step.
//
//go:embed dashboard
var dashboardFiles embed.FS

const dashboardDir = "dashboard" // directory in dashboardFiles, and path prefix of all files except the page itself

// contentSecurityPolicy allows only the dashboard's own files (https://www.w3.org/TR/CSP3/), and
// prevents text from being interpreted as markup (https://www.w3.org/TR/trusted-types/).
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// dashboardRoutes returns the files of the dashboard. They contain no data about the sidecar and
// therefore need no token; the dashboard reads its data from the API.
func dashboardRoutes() routes {
	all := routes{{method: http.MethodGet, path: "/", handle: page(dashboardDir + "/index.html"), public: true, static: true}}
	_ = fs.WalkDir(dashboardFiles, dashboardDir, func(name string, entry fs.DirEntry, err error) error { // cannot fail: the files are part of the program
		if err == nil && !entry.IsDir() && path.Base(name) != "index.html" {
			all = append(all, route{method: http.MethodGet, path: "/" + name, handle: page(name), public: true, static: true})
		}
		return err
	})
	return all
}

// mediaTypes maps file extensions to media types, because the system's own table may differ.
func mediaTypes() map[string]string {
	return map[string]string{
		".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
	}
}

func page(name string) http.HandlerFunc {
	text, err := dashboardFiles.ReadFile(name)
	if err != nil {
		panic(err) // cannot happen: the files are part of the program
	}
	kind := mediaTypes()[path.Ext(name)]
	return func(w http.ResponseWriter, _ *http.Request) {
		header := w.Header()
		header.Set("Content-Type", kind)
		header.Set("Content-Security-Policy", contentSecurityPolicy)
		header.Set("Referrer-Policy", "no-referrer")
		header.Set("X-Frame-Options", "DENY")
		header.Set("Cross-Origin-Opener-Policy", "same-origin")
		header.Set("Cross-Origin-Resource-Policy", "same-origin")
		_, _ = w.Write(text) // fails only if the client is gone
	}
}
