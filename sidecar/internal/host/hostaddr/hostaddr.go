// Package hostaddr finds the network addresses of this host, listens on them, and connects to its servers.
package hostaddr

import (
	"net"
	"net/netip"
	"slices"
)

// First returns the first address at which other hosts can reach this one, IPv4 if there is one. It
// is invalid if there is none.
func First() netip.Addr {
	all := All()
	if len(all) == 0 {
		return netip.Addr{}
	}
	return all[max(slices.IndexFunc(all, netip.Addr.Is4), 0)]
}

// All returns the addresses at which other hosts can reach this one.
func All() (all []netip.Addr) {
	networks, _ := net.InterfaceAddrs() // without them there is nothing to check
	for _, network := range networks {
		if prefix, err := netip.ParsePrefix(network.String()); err == nil && prefix.Addr().IsGlobalUnicast() {
			all = append(all, prefix.Addr().Unmap())
		}
	}
	return all
}
