package appenv

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// javaVariable holds options for every JVM. Java ignores the proxy variables.
const javaVariable = "JAVA_TOOL_OPTIONS"

var (
	javaExceptions = regexp.MustCompile(`-Dhttp\.nonProxyHosts=["']?([^\s"']*)`)
	javaHost       = regexp.MustCompile(`^[\w.-]+$`)
)

// javaOptions appends the proxy's properties to the options that were set before. Of two values for
// one property, Java uses the last.
func javaOptions(s Settings, direct []string) string {
	before := Lookup(s.Before, javaVariable)
	host, port, _ := net.SplitHostPort(s.Proxy)
	options := "-Dhttps.proxyHost=" + host + " -Dhttps.proxyPort=" + port
	if s.HTTP {
		options = "-Dhttp.proxyHost=" + host + " -Dhttp.proxyPort=" + port + " " + options
	}
	var patterns []string
	for _, entry := range direct {
		patterns = append(patterns, javaPatterns(entry)...)
	}
	for _, own := range javaExceptions.FindAllStringSubmatch(before, -1) {
		for pattern := range strings.SplitSeq(own[1], "|") {
			if pattern != "" && !slices.Contains(patterns, pattern) {
				patterns = append(patterns, pattern)
			}
		}
	}
	options += " -Dhttp.nonProxyHosts=" + strings.Join(patterns, "|")
	if strings.HasSuffix(before, options) {
		return before
	}
	return strings.TrimSpace(before + " " + options)
}

// javaPatterns translates an entry of no_proxy. Java has no notation for networks and ports.
func javaPatterns(entry string) []string {
	ip, err := netip.ParseAddr(strings.Trim(entry, "[]"))
	domain := strings.TrimLeft(entry, "*.")
	switch {
	case entry == everyHost, err == nil && ip.Is4():
		return []string{entry}
	case err == nil:
		return []string{"[" + ip.String() + "]"}
	case !javaHost.MatchString(domain):
		return nil
	case domain != entry:
		return []string{"*." + domain}
	}
	return []string{domain, "*." + domain}
}
