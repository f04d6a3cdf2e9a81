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
	javaExceptions = regexp.MustCompile(`-Dhttp\.nonProxyHosts=["']?((?:\{[^\s"']*\}|[^\s"'}])*)`) // a lone } ends a reference of Compose
	javaHost       = regexp.MustCompile(`^[\w.-]+$`)
)

// javaVariables returns the variables with Java's properties for the proxy and the trust store.
func javaVariables(s Settings, direct []string) []string {
	proxy := proxyOptions(s, direct)
	if s.TrustStore == "" {
		return []string{appendOptions(s.Before, javaVariable, proxy)}
	}
	trust, final := trustOptions(s)
	if final {
		return []string{appendOptions(s.Before, javaVariable, proxy), appendOptions(s.Before, javaFinalVariable, trust)}
	}
	return []string{appendOptions(s.Before, javaVariable, proxy+" "+trust)}
}

// appendOptions returns a variable with the options that it had, followed by more. Of two values for one
// property, Java uses the last.
func appendOptions(environment []string, name, more string) string {
	before := Lookup(environment, name)
	if strings.HasSuffix(before, more) {
		return name + "=" + before
	}
	return name + "=" + strings.TrimSpace(before+" "+more)
}

func proxyOptions(s Settings, direct []string) string {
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
	return options + " -Dhttp.nonProxyHosts=" + strings.Join(patterns, "|")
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
