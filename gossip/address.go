package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
)

// defaultRoute is an address that no network uses (RFC 5737): the route to it is the one
// to everything that has no route of its own. Nothing is sent there.
//
//nolint:gochecknoglobals // immutable
var defaultRoute = netip.MustParseAddr("192.0.2.1")

// offlineAddress is announced until the host has a network address.
//
//nolint:gochecknoglobals // immutable
var offlineAddress = netip.MustParseAddr("127.0.0.1")

var errOffline = errors.New("no interface has an address that peers could reach")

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
	if !o.choosesAddress() {
		return a, nil
	}
	m.discovery.resolveSeeds(ctx)
	own, err := m.localAddress(netip.Addr{})
	if errors.Is(err, errOffline) && !m.hasService() {
		m.log.Warn("gossip: this host has no network address; the sidecar joins its peers once there is one")
		own, err = offlineAddress, nil
	}
	return netip.AddrPortFrom(own, a.Port()), err
}

// hasService reports whether this sidecar belongs to a service, which cannot work without peers.
func (m *Mesh) hasService() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.info.Service.Name != ""
}

// choosesAddress reports whether the options leave it to the Mesh which address it announces.
func (o *Options) choosesAddress() bool {
	return cmp.Or(o.Advertise.Addr(), o.Bind.Addr()).IsUnspecified()
}

// awaitsAddress reports whether the announced address only stands in for a network address.
func (o *Options) awaitsAddress(announced netip.AddrPort) bool {
	return o.choosesAddress() && announced.Addr() == offlineAddress
}

// localAddress returns the address from which this host reaches the seeds that have led to a peer, or else any
// seed, or else the peers. Without a route to any, it guesses. It prefers current, which may be invalid, to
// addresses that are no better.
func (m *Mesh) localAddress(current netip.Addr) (netip.Addr, error) {
	m.mu.Lock()
	seeds := m.discovery.seedAddresses()
	live := slices.DeleteFunc(slices.Clone(seeds), func(a netip.AddrPort) bool { return !m.discovery.leadsToPeer(a) })
	var peers []netip.AddrPort
	for _, p := range m.peers.all() {
		peers = append(peers, p.Address)
	}
	m.mu.Unlock()
	for _, addresses := range [][]netip.AddrPort{live, seeds, peers} {
		if own, ok := m.sourceForAny(addresses, current); ok {
			return own, nil
		}
	}
	if current.IsValid() && current != offlineAddress && isLocal(current) {
		return current, nil
	}
	return m.guessAddress()
}

// sourceForAny returns the local address of a route to one of some addresses: preferred, or else that of the first.
func (m *Mesh) sourceForAny(addresses []netip.AddrPort, preferred netip.Addr) (first netip.Addr, ok bool) {
	for _, a := range addresses {
		own, ok := m.source(a.Addr())
		switch {
		case !ok, !own.Is4() && m.options.Bind.Addr().Is4():
		case own == preferred, !preferred.IsValid():
			return own, true
		default:
			first = cmp.Or(first, own)
		}
	}
	return first, first.IsValid()
}

// guessAddress returns the local address of the default route, or else that of an interface.
func (m *Mesh) guessAddress() (netip.Addr, error) {
	o := &m.options
	if own, ok := m.source(defaultRoute); ok {
		return own, nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("gossip: %w: list the interfaces: %w", ErrAdvertise, err)
	}
	addrs, bridged := localAddrs(interfaces)
	own, ok := reachable(addrs, o.Bind.Addr().Is4())
	if !ok {
		own, ok = reachable(bridged, o.Bind.Addr().Is4())
	}
	if ok {
		return own, nil
	}
	reason := errOffline
	if _, hasIPv6 := reachable(addrs, false); hasIPv6 {
		reason = fmt.Errorf(`%s (this host has only IPv6, which needs gossip.listen: "[::]:%d")`, errOffline.Error(), o.Bind.Port())
	}
	return netip.Addr{}, fmt.Errorf("gossip: %w: bound to %s, and %w", ErrAdvertise, o.Bind, reason)
}

// isLocal reports whether an interface has an address; true if they cannot be listed.
func isLocal(ip netip.Addr) bool {
	addrs, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addrs, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().Unmap() == ip
	})
}

// minUnanswered is the number of unanswered pings from which packet loss is no likely cause. A lone
// peer may be given up after as few.
const minUnanswered = 2

// Unreached reports whether peers were pinged, and no packet has ever arrived at the announced address,
// where they answer. Unless that address was configured, they must have proved alive over TCP.
func (m *Mesh) Unreached() bool {
	return m.arrival.Load() == nil && (m.OnlyTCP() >= minUnanswered || m.options.Advertise.IsValid() && m.journal.unanswered.Load() >= minUnanswered)
}

// checkAdvertised warns if no packet arrives at the announced address.
func (m *Mesh) checkAdvertised() {
	if !m.Unreached() {
		return
	}
	m.unreached.Do(func() {
		m.log.WithFields(logrus.Fields{"address": m.Address(), "listen": m.options.Bind}).Warn(
			"gossip: no packets from peers arrive at the address that this sidecar announces; correct gossip.advertise, or open the port for UDP")
	})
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
