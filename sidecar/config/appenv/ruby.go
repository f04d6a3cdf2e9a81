package appenv

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"outrider/sidecar/config"
	"outrider/sidecar/internal/base/lazy"
)

// rubyEntry matches what Ruby's URI::Generic.use_proxy? takes for a domain and its port. It splits an IPv6
// address, so ::1 becomes the domain 1, which covers 172.17.0.1.
var rubyEntry = lazy.Regexp(`([^:]+)(?::(\d+))?`)

// forRuby returns the entries of no_proxy without ::1, if that would hide a cluster from Ruby. Otherwise
// ::1 stays, because curl, Wget and Python's requests recognize no other spelling of it.
func forRuby(entries []string, clusters []config.Cluster) []string {
	if !slices.ContainsFunc(clusters, func(c config.Cluster) bool { return misreadByRuby(loopback6, c) }) {
		return entries
	}
	return slices.DeleteFunc(slices.Clone(entries), func(entry string) bool { return entry == loopback6 })
}

// hiddenFromRuby returns a warning if another IPv6 address in no_proxy hides a cluster from Ruby; else "".
func hiddenFromRuby(c *config.Config, cluster config.Cluster, before []string) string {
	for _, entry := range forRuby(directHosts(before, CallHosts(c)), c.Clusters) {
		if misreadByRuby(entry, cluster) {
			return fmt.Sprintf("no_proxy contains %q, which Ruby reads as the end of an IPv4 address, so its calls to cluster %s bypass the sidecar; "+
				"remove the entry, or give the backend a host name", entry, cluster.Name)
		}
	}
	return ""
}

// misreadByRuby reports whether Ruby takes a part of an IPv6 entry for the domain of a backend that the
// app would call through the sidecar.
func misreadByRuby(entry string, c config.Cluster) bool {
	if strings.Count(entry, ":") < 2 || c.Name == "app" {
		return false
	}
	for _, part := range rubyEntry().FindAllStringSubmatch(entry, -1) {
		domain, port := part[1], part[2]
		if slices.ContainsFunc(c.Backends, func(b config.Backend) bool {
			ip, err := netip.ParseAddr(b.Host)
			return err == nil && !ip.IsLoopback() && strings.HasSuffix(b.Host, "."+domain) && (port == "" || port == strconv.Itoa(int(b.Port)))
		}) {
			return true
		}
	}
	return false
}
