package decision

import (
	neturl "net/url"
	"regexp"
	"slices"
	"strings"
)

// replaceLocation replaces the prefix of a URL. A prefix that is a path also applies to an absolute URL
// for the request's own host, which many frameworks build from the Host header.
func (all ResponseEdits) replaceLocation(url, host string) string {
	if replaced, ok := all.replaceLongest(url); ok {
		return replaced
	}
	scheme, rest, _ := strings.Cut(url, "//")
	end := strings.IndexAny(rest+"/", "/?#")
	defaultPort, isWeb := map[string]string{"http:": ":80", "https:": ":443", "": ""}[strings.ToLower(scheme)]
	if !isWeb || host == "" || !strings.EqualFold(strings.TrimSuffix(rest[:end], defaultPort), strings.TrimSuffix(host, defaultPort)) {
		return url
	}
	replaced, ok := all.replaceLongest("/" + strings.TrimPrefix(rest[end:], "/"))
	switch {
	case !ok, isSamePage(url, all[0].referer) && (all.hasProduced(url) || all.hasProduced(rest[end:])):
		return url
	case isPath(replaced):
		return scheme + "//" + rest[:end] + replaced
	}
	return replaced
}

// isSamePage reports whether two URLs have the same host and path. Frameworks encode a Referer anew, or add to its query.
func isSamePage(a, b string) bool {
	first, err1 := neturl.Parse(a)
	second, err2 := neturl.Parse(b)
	return err1 == nil && err2 == nil && first.Host == second.Host && first.Path == second.Path
}

// For returns the edits for a request, whose headers it reads only if they replace locations. An app that redirects
// back to the Referer repeats the browser's URL, which already has its prefix.
func (all ResponseEdits) For(request interface{ Header(string) (string, bool) }) ResponseEdits {
	if !slices.ContainsFunc(all, func(e ResponseEdit) bool { return e.Action == ReplaceLocation }) {
		return all
	}
	referer, found := request.Header("referer")
	if !found {
		return all
	}
	all = slices.Clone(all) // other requests may share them
	for i := range all {
		all[i].referer = referer
	}
	return all
}

// hasProduced reports whether a URL or a path begins with a prefix that the table adds.
func (all ResponseEdits) hasProduced(url string) bool {
	return slices.ContainsFunc(all, func(e ResponseEdit) bool {
		_, found := cutSegments(url, e.Values[0])
		return found && e.Values[0] != "/"
	})
}

// cutSegments returns the rest of a URL after a prefix that ends at the end of a segment.
func cutSegments(url, prefix string) (rest string, found bool) {
	rest, found = strings.CutPrefix(url, strings.TrimSuffix(prefix, "/"))
	return rest, found && (rest == "" || strings.ContainsAny(rest[:1], "/?#"))
}

// refreshForm finds the URL in a Refresh header such as "0; url=/login", which may be in quotes.
var refreshForm = regexp.MustCompile(`(?i)^([\d.]+\s*[;,\s]\s*(?:url\s*=\s*)?['"]?)(.+?)(['"]?)$`)

func (all ResponseEdits) replaceRefresh(refresh, host string) string {
	part := refreshForm.FindStringSubmatch(refresh)
	if part == nil {
		return refresh
	}
	return part[1] + all.replaceLocation(part[2], host) + part[3]
}

// replaceCookiePath replaces the prefix of the Path in a Set-Cookie header. Browsers drop a cookie whose
// name begins with __Host- unless its path is /, which includes every other path.
func (all ResponseEdits) replaceCookiePath(cookie string) string {
	if strings.HasPrefix(strings.ToLower(cookie), "__host-") {
		return cookie
	}
	return rewriteAttribute(cookie, "Path", func(path string) string {
		replaced, _ := all.replaceLongest(path)
		return replaced
	})
}

// replaceLongest replaces the longest prefix that ends at the end of a segment; false if there is none.
func (all ResponseEdits) replaceLongest(url string) (replaced string, ok bool) {
	replaced, longest := url, -1
	for i := range all {
		from, to := all[i].From, all[i].Values[0]
		rest, found := cutSegments(url, from)
		if !found || len(from) <= longest || isPath(from) != isPath(url) {
			continue
		}
		if replaced, longest = to, len(from); url != from {
			replaced = joinURL(to, rest)
		}
	}
	return replaced, longest >= 0
}

// joinURL appends the rest of a URL to its new prefix. A path stays one: browsers would take the rest of
// /app//other.example for a host.
func joinURL(prefix, rest string) string {
	if prefix == "/" {
		return "/" + strings.TrimLeft(rest, "/\\\t")
	}
	return strings.TrimSuffix(prefix, "/") + rest
}

func isPath(url string) bool { return strings.HasPrefix(url, "/") && !strings.HasPrefix(url, "//") }

// replaceDomain replaces the domain of a cookie, whose case and leading dot mean nothing (RFC 6265
// section 5.2.3).
func (all ResponseEdits) replaceDomain(domain string) string {
	for i := range all {
		if strings.EqualFold(strings.TrimPrefix(all[i].From, "."), strings.TrimPrefix(domain, ".")) {
			return all[i].Values[0]
		}
	}
	return domain
}

// rewriteAttribute changes the value of an attribute in a Set-Cookie header. An empty result removes it.
func rewriteAttribute(cookie, name string, change func(value string) string) string {
	parts := strings.Split(cookie, ";")
	kept := parts[:1]
	for _, part := range parts[1:] {
		key, value, _ := strings.Cut(part, "=")
		if value = strings.TrimSpace(value); !strings.EqualFold(attributeName(part), name) || value == "" {
			kept = append(kept, part)
		} else if value = change(value); value != "" {
			kept = append(kept, key+"="+value)
		}
	}
	return strings.Join(kept, ";")
}

// withAttributes returns a Set-Cookie header with attributes such as "Secure; SameSite=Lax" in place of
// its own of these names.
func withAttributes(cookie, attributes string) string {
	parts, added := strings.Split(strings.TrimRight(cookie, "; "), ";"), strings.Split(attributes, ";")
	kept := slices.DeleteFunc(parts[1:], func(part string) bool {
		return slices.ContainsFunc(added, func(a string) bool { return strings.EqualFold(attributeName(a), attributeName(part)) })
	})
	return strings.Join(parts[:1+len(kept)], ";") + "; " + attributes
}

func attributeName(attribute string) string {
	name, _, _ := strings.Cut(attribute, "=")
	return strings.TrimSpace(name)
}
