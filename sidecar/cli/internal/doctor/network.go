package doctor

import (
	"errors"
	"net"

	"outrider/sidecar/config"
)

// errNoNetwork names the symptom and its usual cause.
var errNoNetwork = errors.New("no network interface except lo: a container that joins another container's network loses it when that container restarts")

const noNetworkRemedy = "if this host is offline, connect it; " +
	"in a container, restart it now; then let a container that never restarts own the network (command: [hold]), and join app and sidecar to it (network_mode: \"service:...\"); " +
	"if the missing network is intended, set listen to an address on 127.0.0.1"

// CheckNetwork returns an error if there is no network but loopback although the
// configuration needs one. This happens when the container that owned the network
// namespace has gone: the sidecar can then reach nothing and cannot be reached.
func CheckNetwork(c *config.Config) error {
	if !needsNetwork(c) {
		return nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil // not known
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagLoopback != 0 || i.Flags&net.FlagUp == 0 {
			continue // a new namespace may have tunnels, which are down
		}
		if addresses, err := i.Addrs(); err != nil || len(addresses) > 0 {
			return nil
		}
	}
	return errNoNetwork
}

// needsNetwork reports whether clients, backends or peers can be on other machines.
func needsNetwork(c *config.Config) bool {
	for _, l := range c.Listen {
		if host, _, err := net.SplitHostPort(l.Address); err == nil && l.Socket() == "" && !config.IsLoopback(host) {
			return true
		}
	}
	for _, cl := range c.Clusters {
		for _, b := range cl.Backends {
			if b.Socket == "" && !config.IsLoopback(b.Host) {
				return true
			}
		}
	}
	return c.Gossip != nil && !c.Gossip.Listen.Addr().IsLoopback()
}
