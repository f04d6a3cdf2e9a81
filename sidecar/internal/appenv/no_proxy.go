package appenv

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"outrider/sidecar/config"
)

const everyHost = "*"

// loopbackHosts has no brackets around the IPv6 address, because Python's httpx fails on them.
func loopbackHosts() []string { return []string{"localhost", "127.0.0.1", "::1"} }

// platformHosts returns the hosts from which SDKs get their credentials, and the Kubernetes API.
func platformHosts() []string {
	return []string{
		"169.254.169.254", "metadata.google.internal", // instance metadata
		"169.254.170.2", "169.254.170.23", // Amazon ECS and EKS
		"kubernetes.default.svc", "kubernetes.default.svc.cluster.local",
	}
}

// CallHosts returns the names and addresses of the services that have a listener in service.calls. The app
// has to call them there, because the outbound listener refuses the sidecar's own ports.
func CallHosts(c *config.Config) []string {
	if c.Service == nil {
		return nil
	}
	var hosts []string
	for _, call := range c.Service.Calls {
		if host, _, err := net.SplitHostPort(call.Address); err == nil {
			hosts = append(hosts, call.Name, host)
		}
	}
	return hosts
}

// directHosts returns the entries of no_proxy.
func directHosts(before, further []string) []string {
	own := userEntries(before)
	if slices.Contains(own, everyHost) {
		return []string{everyHost} // many clients accept it only alone
	}
	var all []string
	for _, host := range slices.Concat(loopbackHosts(), platformHosts(), []string{Lookup(before, "KUBERNETES_SERVICE_HOST")}, own, further) {
		if host != "" && !slices.Contains(all, host) {
			all = append(all, host)
		}
	}
	return all
}

func userEntries(environment []string) []string {
	both := Lookup(environment, "no_proxy") + "," + Lookup(environment, "NO_PROXY")
	return strings.Fields(strings.ReplaceAll(both, ",", " "))
}

// Warnings returns a sentence for each cluster that the app's calls would bypass because of no_proxy.
// Clusters on loopback are usually for incoming requests, and count only if they are intercepted.
func Warnings(c *config.Config, before []string) []string {
	var warnings []string
	own := slices.DeleteFunc(userEntries(before), func(entry string) bool { return slices.Contains(loopbackHosts(), entry) })
	for _, cluster := range c.Clusters {
		if cluster.Name == "app" || slices.Contains(CallHosts(c), cluster.Name) {
			continue
		}
		if entry := hiding(own, cluster); entry != "" {
			warnings = append(warnings, fmt.Sprintf("no_proxy contains %q, so the app's calls to cluster %s bypass the sidecar; remove the entry", entry, cluster.Name))
		} else if entry := hiding(loopbackHosts(), cluster); entry != "" && cluster.Intercept {
			warnings = append(warnings, fmt.Sprintf("no_proxy always contains %s, so the app's calls to that address bypass the sidecar; let it call http://%s/ instead", entry, cluster.Name))
		}
	}
	return warnings
}

// hiding returns the first entry that matches the name or a backend of a cluster; "" if none does.
func hiding(entries []string, c config.Cluster) string {
	for _, entry := range entries {
		if matches(entry, c.Name, 80) || slices.ContainsFunc(c.Backends, func(b config.Backend) bool { return matches(entry, b.Host, b.Port) }) {
			return entry
		}
	}
	return ""
}

// matches reports whether an entry applies to a host in at least some clients: they disagree on
// leading dots, ports and networks.
func matches(entry, host string, port uint16) bool {
	if network, err := netip.ParsePrefix(entry); err == nil {
		ip, err := netip.ParseAddr(host)
		return err == nil && network.Contains(ip)
	}
	if name, only, err := net.SplitHostPort(entry); err == nil {
		if only != strconv.Itoa(int(port)) {
			return false
		}
		entry = name
	}
	domain := strings.ToLower(strings.Trim(entry, "*.[]"))
	return entry == everyHost || domain != "" && strings.HasSuffix("."+strings.TrimSuffix(host, "."), "."+domain)
}
