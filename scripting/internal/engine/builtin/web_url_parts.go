package builtin

import (
	"net/netip"
	"strings"

	"github.com/nlnwa/whatwg-url/url"

	"outrider/scripting/internal/engine/chars"
	"outrider/scripting/internal/engine/jsvalue"
)

// urlParts are the properties of a URL.
type urlParts struct {
	href, origin, protocol, username, password, host, hostname, port, pathname, search, hash string
}

func partsOf(u *url.Url) urlParts {
	return urlParts{u.Href(false), originOf(u), u.Protocol(), u.Username(), u.Password(), u.Host(), u.Hostname(), u.Port(),
		u.Pathname(), u.Search(), u.Hash()}
}

// originOf serialises the origin of a URL (WHATWG URL, section 4.7).
func originOf(u *url.Url) string {
	switch u.Protocol() {
	case "http:", "https:", "ws:", "wss:", "ftp:":
		return u.Protocol() + "//" + u.Host()
	case "blob:":
		if inner, err := url.Parse(u.Pathname()); err == nil && strings.HasPrefix(inner.Protocol(), "http") {
			return originOf(inner)
		}
	}
	return "null"
}

func parseAbsolute(text string) (urlParts, bool) {
	if parts, ok := splitCanonical(text); ok {
		return parts, true
	}
	return parsed(url.Parse(text))
}

func parseRelative(text, base string) (urlParts, bool) {
	if of, ok := splitCanonical(base); ok && strings.HasPrefix(text, "/") && !strings.HasPrefix(text, "//") {
		if parts, ok := splitCanonical(of.origin + text); ok {
			return parts, true
		}
	}
	return parsed(url.ParseRef(base, text))
}

func parsed(u *url.Url, err error) (urlParts, bool) {
	if err != nil {
		return urlParts{}, false
	}
	return partsOf(u), true
}

// splitCanonical divides an HTTP URL that the parser would not change, as req.url nearly always is. It
// reports false for all others, and for those with credentials, a port or a fragment.
func splitCanonical(href string) (p urlParts, ok bool) {
	scheme, rest, _ := strings.Cut(href, "://")
	slash := strings.IndexByte(rest, '/')
	if scheme != "http" && scheme != "https" || slash < 0 {
		return p, false
	}
	host, path, search := rest[:slash], rest[slash:], ""
	if i := strings.IndexByte(path, '?'); i >= 0 {
		path, search = path[:i], path[i:]
	}
	if !isCanonicalHost(host) || !isCanonicalPath(path) || search == "?" || !hasOnly(search, "-._~!$&()*+,;=:@/?%[]") {
		return p, false
	}
	return urlParts{href: href, origin: href[:len(href)-len(rest)+slash], protocol: href[:len(scheme)+1], host: host, hostname: host, pathname: path, search: search}, true
}

func isCanonicalHost(host string) bool {
	for i := range len(host) {
		if c := host[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '.' {
			return false
		}
	}
	last := host[strings.LastIndexByte(host, '.')+1:]
	if last == "" || strings.Contains(host, "xn--") {
		return false
	}
	if last[0] >= 'a' {
		return true
	}
	_, err := netip.ParseAddr(host) // accepts only the usual form of IPv4
	return err == nil
}

func isCanonicalPath(path string) bool {
	return hasOnly(path, "-._~!$&'()*+,;=:@/%") && !strings.Contains(path, "/.") && !strings.Contains(path, "/%2e") && !strings.Contains(path, "/%2E")
}

// hasOnly reports whether a text consists of ASCII letters, digits and these signs.
func hasOnly(text, signs string) bool {
	for i := range len(text) {
		if !chars.IsAlphanumeric(text[i]) && strings.IndexByte(signs, text[i]) < 0 {
			return false
		}
	}
	return true
}

// with returns the parts after one of them was assigned. An invalid value changes nothing, as in browsers.
func (p *urlParts) with(name, value string) urlParts {
	if len(p.href) == len(p.origin)+len(p.pathname)+len(p.search) && strings.HasPrefix(p.href, p.origin) {
		href := ""
		switch {
		case name == "pathname" && strings.HasPrefix(value, "/") && !strings.Contains(value, "?"):
			href = p.origin + value + p.search
		case (name == "hostname" || name == "host") && p.port == "" && isCanonicalHost(value):
			href = p.protocol + "//" + value + p.pathname + p.search
		case name == "search" && value == "":
			href = p.origin + p.pathname
		case name == "search":
			href = p.origin + p.pathname + "?" + strings.TrimPrefix(value, "?")
		}
		if changed, ok := splitCanonical(href); ok {
			return changed
		}
	}
	return p.parsedWith(name, value)
}

func (p *urlParts) parsedWith(name, value string) urlParts {
	u := jsvalue.MustValue(url.Parse(p.href))
	switch name {
	case "protocol":
		u.SetProtocol(value)
	case "username":
		u.SetUsername(value)
	case "password":
		u.SetPassword(value)
	case "host":
		u.SetHost(value)
	case "hostname":
		u.SetHostname(value)
	case "port":
		u.SetPort(value)
	case "pathname":
		u.SetPathname(value)
	case "search":
		u.SetSearch(value)
	case "hash":
		u.SetHash(value)
	}
	return partsOf(u)
}
