package appenv

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"outrider/sidecar/config"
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
	host, port, _ := net.SplitHostPort(s.Proxy)
	options := "-Dhttps.proxyHost=" + host + " -Dhttps.proxyPort=" + port
	if s.HTTP {
		options = "-Dhttp.proxyHost=" + host + " -Dhttp.proxyPort=" + port + " " + options
	}
	var patterns []string
	for _, entry := range direct {
		patterns = append(patterns, javaPatterns(entry)...)
	}
	for _, pattern := range ownJavaPatterns(s.Before) {
		if pattern != "" && !slices.Contains(patterns, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	return options + " -Dhttp.nonProxyHosts=" + strings.Join(patterns, "|")
}

// ownJavaPatterns returns the entries of http.nonProxyHosts in an environment.
func ownJavaPatterns(environment []string) (patterns []string) {
	for _, own := range javaExceptions.FindAllStringSubmatch(Lookup(environment, javaVariable), -1) {
		patterns = append(patterns, strings.Split(own[1], "|")...)
	}
	return patterns
}

// hiddenFromJava returns a warning if such an entry covers a cluster, except on loopback; else "".
func hiddenFromJava(c config.Cluster, before []string) string {
	for _, pattern := range ownJavaPatterns(before) {
		covers := func(host string) bool {
			matched, _ := path.Match(strings.ToLower(pattern), host) // an invalid pattern covers nothing
			return matched && !config.IsLoopback(host)
		}
		if covers(c.Name) || slices.ContainsFunc(c.Backends, func(b config.Backend) bool { return covers(b.Host) }) {
			return fmt.Sprintf("http.nonProxyHosts in %s contains %q, so Java's calls to cluster %s bypass the sidecar; remove the entry", javaVariable, pattern, c.Name)
		}
	}
	return ""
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
