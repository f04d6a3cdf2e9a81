package appenv

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"outrider/sidecar/config"
)

const (
	everyHost = "*"
	loopback6 = "::1" // without brackets, because Python's httpx fails on them
)

func loopbackHosts() []string { return []string{"localhost", "127.0.0.1", loopback6} }

// platformHosts returns the hosts from which SDKs get their credentials, and the Kubernetes API.
func platformHosts() []string {
	return []string{
		"169.254.169.254", "metadata.google.internal", // instance metadata
		"169.254.170.2", "169.254.170.23", // Amazon ECS and EKS
		"kubernetes.default.svc", "kubernetes.default.svc.cluster.local",
	}
}

// CallHosts returns the IP addresses of the listeners in service.calls, which the app can call directly.
// It leaves out all names, because clients would read one such as "ai" as a whole domain.
func CallHosts(c *config.Config) []string {
	if c.Service == nil {
		return nil
	}
	var hosts []string
	for _, call := range c.Service.Calls {
		if address, err := netip.ParseAddrPort(call.Address); err == nil {
			hosts = append(hosts, address.Addr().String())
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
	for _, cluster := range c.Clusters {
		if cluster.Name == "app" || cluster.Discovered && hasListener(c, cluster.Name) {
			continue
		}
		if why := cmp.Or(hiddenByUser(cluster, before), hiddenFromRuby(c, cluster, before)); why != "" {
			warnings = append(warnings, why)
		} else if why := hiddenOnLoopback(cluster); why != "" && cluster.Intercept {
			warnings = append(warnings, why)
		}
	}
	return warnings
}

func hasListener(c *config.Config, service string) bool {
	return slices.ContainsFunc(c.Service.Calls, func(call config.Call) bool { return call.Name == service && call.Address != "" })
}

// Bypass returns the setting that lets the app's calls to a cluster bypass the outbound listener, and
// what to do about it; "" if there is none.
func Bypass(c *config.Config, cluster config.Cluster, before []string) string {
	switch why := cmp.Or(hiddenByUser(cluster, before), hiddenFromRuby(c, cluster, before), hiddenOnLoopback(cluster)); {
	case why != "":
		return why
	case !c.Outbound.HTTP && cluster.TLS == nil:
		return "with `http: false`, the app's http:// calls bypass the sidecar"
	case OnLoopback(cluster):
		return fmt.Sprintf("some clients, such as Java's, never use a proxy for 127.0.0.0/8; let the app call http://%s/ instead", cluster.Name)
	}
	return ""
}

// HiddenHost returns a warning if no_proxy covers a host, which may have a port; else "". before is the
// environment of the sidecar.
func HiddenHost(host string, before []string) string {
	called := url.URL{Host: host}
	port, _ := strconv.ParseUint(called.Port(), 10, 16) // 0 if it has none
	for _, entry := range append(loopbackHosts(), userEntries(before)...) {
		if host != "" && matches(entry, called.Hostname(), uint16(port)) {
			return fmt.Sprintf("no_proxy contains %q, so the app's calls to %s bypass the sidecar", entry, host)
		}
	}
	return ""
}

// OnLoopback reports whether a cluster has a backend on a loopback address.
func OnLoopback(c config.Cluster) bool {
	return slices.ContainsFunc(c.Backends, func(b config.Backend) bool { return config.IsLoopback(b.Host) })
}

func hiddenByUser(c config.Cluster, before []string) string {
	own := slices.DeleteFunc(userEntries(before), func(entry string) bool { return slices.Contains(loopbackHosts(), entry) })
	if entry := hiding(own, c); entry != "" {
		return fmt.Sprintf("no_proxy contains %q, so the app's calls to cluster %s bypass the sidecar; remove the entry", entry, c.Name)
	}
	return hiddenFromJava(c, before)
}

func hiddenOnLoopback(c config.Cluster) string {
	if entry := hiding(loopbackHosts(), c); entry != "" {
		return fmt.Sprintf("no_proxy always contains %s, so the app's calls to that address bypass the sidecar; let it call http://%s/ instead", entry, c.Name)
	}
	return ""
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
