package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
)

// addressTimeout limits how long the names of peers are looked up before the address to
// announce is chosen without them.
const addressTimeout = 2 * time.Second

// defaultRoute is an address that no network uses (RFC 5737): the route to it is the one
// to everything that has no route of its own. Nothing is sent there.
//
//nolint:gochecknoglobals // immutable
var defaultRoute = netip.MustParseAddr("192.0.2.1")

// advertised returns the address to announce to peers. Its port is 0 if Bind's is.
// memberlist itself would announce :: as it is, and fail on 0.0.0.0 if the host has no
// private address.
func (m *Mesh) advertised(ctx context.Context) (netip.AddrPort, error) {
	o := &m.options
	a := o.Advertise
	if !a.IsValid() {
		a = netip.AddrPortFrom(o.Bind.Addr(), 0)
	}
	if a.Port() == 0 {
		a = netip.AddrPortFrom(a.Addr(), o.Bind.Port())
	}
	if !a.Addr().IsUnspecified() {
		return a, nil
	}
	for _, peer := range append(m.peerAddresses(ctx), defaultRoute) {
		if own, ok := sourceFor(peer); ok && (own.Is4() || !o.Bind.Addr().Is4()) {
			return netip.AddrPortFrom(own, a.Port()), nil
		}
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return a, fmt.Errorf("gossip: %w: list the interfaces: %w", ErrAdvertise, err)
	}
	addrs, bridged := localAddrs(interfaces)
	own, ok := reachable(addrs, o.Bind.Addr().Is4())
	if !ok {
		own, ok = reachable(bridged, o.Bind.Addr().Is4())
	}
	if !ok {
		return a, fmt.Errorf("gossip: %w: bound to %s, and no interface has an address that peers could reach", ErrAdvertise, o.Bind)
	}
	return netip.AddrPortFrom(own, a.Port()), nil
}

// minUnanswered is the number of unanswered pings from which packet loss is no likely cause. A lone
// peer may be given up after as few.
const minUnanswered = 2

// Unreached reports whether peers were pinged, and no packet has ever arrived at the announced address,
// where they answer. Unless that address was configured, they must have proved alive over TCP.
func (m *Mesh) Unreached() bool {
	return !m.reached.Load() && (m.OnlyTCP() >= minUnanswered || m.options.Advertise.IsValid() && m.journal.unanswered.Load() >= minUnanswered)
}

// checkAdvertised warns if no packet arrives at the announced address.
func (m *Mesh) checkAdvertised() {
	if !m.Unreached() {
		return
	}
	m.unreached.Do(func() {
		m.log.WithFields(logrus.Fields{"address": m.address, "listen": m.options.Bind}).Warn(
			"gossip: no packets from peers arrive at the address that this sidecar announces; correct gossip.advertise, or open the port for UDP")
	})
}

// peerAddresses looks up the addresses of all entries to join, for addressTimeout at most.
func (m *Mesh) peerAddresses(ctx context.Context) []netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, addressTimeout)
	defer cancel()
	seeds := m.seeds(nil)
	found := make([][]netip.Addr, len(seeds))
	var lookups sync.WaitGroup
	for i, s := range seeds {
		if ip, err := netip.ParseAddr(s.host); err == nil {
			found[i] = []netip.Addr{ip}
			continue
		}
		lookups.Go(func() { found[i], _ = m.lookup(ctx, s.host) }) // the task join reports errors
	}
	lookups.Wait()
	var all []netip.Addr
	for _, addrs := range found {
		all = append(all, addrs...)
	}
	return all
}

// sourceFor returns the local address that packets to an address are sent from. It asks
// the kernel for the route and sends nothing.
func sourceFor(to netip.Addr) (netip.Addr, bool) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to.Unmap(), 9)))
	if err != nil {
		return netip.Addr{}, false
	}
	defer func() { _ = conn.Close() }()
	own := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	return own, own.IsGlobalUnicast()
}

// localAddrs returns the addresses of the interfaces, and separately those of bridges to the
// containers or virtual machines of this host, which other hosts cannot reach.
func localAddrs(interfaces []net.Interface) (addrs, bridged []net.Addr) {
	for _, i := range interfaces {
		found, err := i.Addrs()
		switch {
		case err != nil: // it has just been removed
		case isBridge(i.Name):
			bridged = append(bridged, found...)
		default:
			addrs = append(addrs, found...)
		}
	}
	return addrs, bridged
}

// isBridge reports whether an interface has a name that Docker, Podman, CNI plugins, LXC or
// libvirt give to their bridges.
func isBridge(name string) bool {
	return slices.ContainsFunc([]string{"docker", "br-", "podman", "cni", "lxc", "lxd", "virbr"}, func(prefix string) bool {
		return strings.HasPrefix(name, prefix)
	})
}

// reachable chooses the local address that peers most likely reach: the first private
// IPv4 address, otherwise the first global one.
func reachable(addrs []net.Addr, only4 bool) (best netip.Addr, ok bool) {
	for _, a := range addrs {
		prefix, err := netip.ParsePrefix(a.String())
		if err != nil {
			continue
		}
		own := prefix.Addr().Unmap()
		if !own.IsGlobalUnicast() || only4 && !own.Is4() {
			continue
		}
		if own.Is4() && own.IsPrivate() {
			return own, true
		}
		if !ok {
			best, ok = own, true
		}
	}
	return best, ok
}
