package config

import "strings"

// insteadOf returns what to do instead of writing a key that other proxies and web servers have; "" for
// other keys.
func (s section) insteadOf(path, name string) string {
	switch name {
	case "routes", "route", "routing", "rules", "locations":
		return "routes are in the script: write script: { file: route.js }, or let `outrider init` write an example"
	case "gzip", "gzip_types", "brotli", "zstd", "compress", "compression", "encode":
		return `a listener compresses text, with gzip only: write listen: [{ address: ":8080", compress: true }]`
	case "max_body", "client_max_body_size", "max_body_size", "body_limit", "request_body":
		return `a listener limits request bodies: write listen: [{ address: ":8080", max_body: 10MiB }]`
	case "buffer", "buffering", "proxy_request_buffering", "request_buffers":
		if path != "limits" { // there, buffers was meant
			return "a cluster buffers request bodies: write buffer: true in clusters.NAME"
		}
	case "root", "static", "file_server", "try_files":
		if !strings.HasSuffix(path, "tls") { // there, root means a certificate
			return "a cluster serves files: write clusters: { site: { folder: dist } }, and add fallback: index.html for a single-page app"
		}
	case "index", "autoindex", "browse":
		return "a cluster with a folder serves the index.html of each directory, and never lists one"
	case "port", "ports":
		return s.insteadOfPort(path)
	}
	return ""
}

// insteadOfPort names the key of the section that has the port; "" if there is none.
func (s section) insteadOfPort(path string) string {
	switch {
	case path == "":
		return `write listen: ":8080" for the port that clients connect to, or app: ":3000" for that of the app`
	case s.has("listen"):
		return `the port is part of listen: write listen: "host:port"`
	case s.has("address"):
		return `the port is part of address: write address: "host:port"`
	case s.has("backends"):
		return `the port is part of each backend: write backends: ["host:port"]`
	}
	return ""
}
