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
