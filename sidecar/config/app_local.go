package config

import (
	"net"
	"slices"
)

// AppHasOwnLocalPort reports whether the app runs on this host without the sidecar starting it, on a TCP port
// that no listener of the sidecar has too. A server with that port on another address is then probably the app.
func (c *Config) AppHasOwnLocalPort() bool {
	host, _, err := net.SplitHostPort(c.App)
	samePort := func(l Listener) bool { return portIn(l.Address) == portIn(c.App) }
	return err == nil && c.Process == nil && (IsLocal(host) || c.appOnAll) && !slices.ContainsFunc(c.Listeners(), samePort)
}

// IsAppAddress reports whether a backend's address leads to the app. It is written as Backend.Address returns it.
func (c *Config) IsAppAddress(address string) bool {
	isLocalhost := func(address string) bool {
		host, _, err := net.SplitHostPort(address)
		return err == nil && slices.Contains([]string{"localhost", "127.0.0.1", "::1", "0.0.0.0", "::"}, host)
	}
	return address == c.App || isLocalhost(address) && (isLocalhost(c.App) || c.appOnAll) && portIn(address) == portIn(c.App)
}

// isApp reports whether all backends of a cluster are the app, as in one that gives some requests a longer timeout.
func (c *Config) isApp(cluster Cluster) bool {
	isOther := func(b Backend) bool { return !c.IsAppAddress(b.Address()) }
	return cluster.Name == "app" || len(cluster.Backends) > 0 && !slices.ContainsFunc(cluster.Backends, isOther)
}

// ServesWithoutApp reports whether a request to a listener may succeed while the app is down, because it can go to
// another cluster, or waits for the app.
func (c *Config) ServesWithoutApp(l Listener) bool {
	return slices.ContainsFunc(c.Clusters, func(to Cluster) bool {
		isReachable := l.Cluster == "" || l.Cluster == to.Name
		if l.Cluster == "" && c.Script.File == "" {
			isReachable = to.Name == c.DefaultCluster || to.Name == builtinOne
		}
		return isReachable && (!c.isApp(to) || to.OnAllDown.Hold() > 0)
	})
}
