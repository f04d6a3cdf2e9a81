package admin

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// hosts contains the accepted Host header fields, in lower case, with or without a port.
type hosts map[string]bool

func newHosts(names []string) hosts {
	h := hosts{"localhost": true}
	for _, name := range names {
		h[strings.ToLower(name)] = true
	}
	return h
}

// check prevents DNS rebinding: a page whose host name was made to resolve to this address still
// sends that host name.
func (h hosts) check(r *http.Request) *errorResponse {
	host := strings.ToLower(r.Host)
	name := withoutPort(host)
	if _, err := netip.ParseAddr(name); err == nil {
		return nil
	}
	if h[host] || h[strings.TrimSuffix(name, ".")] {
		return nil
	}
	return newError(http.StatusMisdirectedRequest,
		"the Host header %q is not accepted: add it to admin.hosts, or use localhost or the IP address", r.Host)
}

// withoutPort returns the host in a Host header field, without the brackets of an IPv6 address.
func withoutPort(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	if inner, ok := strings.CutPrefix(host, "["); ok {
		return strings.TrimSuffix(inner, "]")
	}
	return host
}

// checkOrigin rejects requests from pages of another origin. It ignores the scheme, because TLS
// may be terminated in front of this listener.
func checkOrigin(r *http.Request) *errorResponse {
	for _, origin := range r.Header.Values("Origin") {
		if !isOrigin(origin, r.Host) {
			return newError(http.StatusForbidden,
				"the Origin header %q does not match the host %q: requests from other origins are not allowed, "+
					"and a reverse proxy has to pass the Host header on, with its port", origin, r.Host)
		}
	}
	return nil
}

func isOrigin(origin, host string) bool {
	u, err := url.Parse(origin)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") {
		return false
	}
	return u.Host != "" && strings.EqualFold(u.Host, host)
}
