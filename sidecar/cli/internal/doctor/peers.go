package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// peers checks each address that gossip.join leads to. Packets that are dropped on the way
// leave no trace here; only a running sidecar can count them.
func (p Checkup) peers(ctx context.Context, lookup Lookup) []Finding {
	if p.Config.Gossip == nil {
		return nil
	}
	var found []Finding
	if a := p.Config.Gossip.Advertise; p.Unreached && a.IsValid() {
		announced := netip.AddrPortFrom(a.Addr(), cmp.Or(a.Port(), p.Config.Gossip.Listen.Port()))
		found = append(found, p.wrong("gossip.advertise",
			fmt.Sprintf("this sidecar announces %s, but no UDP packet from a peer has arrived there", announced),
			"set it to the address and port at which peers reach gossip.listen; if they are right, open the port for UDP too, in both directions"))
	} else if p.OnlyTCP > 0 {
		found = append(found, p.wrong("gossip.listen",
			fmt.Sprintf("a firewall or network between this sidecar and a peer passes TCP and drops UDP: %d pings since the start", p.OnlyTCP),
			fmt.Sprintf("open port %d for UDP too, in both directions: in firewalls, security groups and network policies", p.Config.Gossip.Listen.Port())))
	}
	var checks []func(context.Context) []Finding
	for i, join := range p.Config.Gossip.Join {
		key := fmt.Sprintf("gossip.join[%d]", i)
		checks = append(checks, func(ctx context.Context) []Finding { return p.join(ctx, lookup, join, key) })
	}
	return append(found, inParallel(ctx, checks)...)
}

func (p Checkup) join(ctx context.Context, lookup Lookup, join, key string) []Finding {
	host, port := p.joinParts(join)
	addresses, err := resolve(ctx, lookup, host)
	if err != nil {
		return []Finding{p.wrong(key, fmt.Sprintf("the name %s cannot be resolved: %s", host, reason(err)),
			"correct the name, or give it to the containers or Services of the peers (in compose: aliases: [outrider])")}
	}
	var checks []func(context.Context) []Finding
	for _, address := range withoutOwn(addresses) {
		checks = append(checks, func(ctx context.Context) []Finding { return p.peer(ctx, key, netip.AddrPortFrom(address, port)) },
			func(ctx context.Context) []Finding { return p.serviceKey(ctx, address) })
	}
	return inParallel(ctx, checks)
}

func (p Checkup) joinParts(join string) (host string, port uint16) {
	host, text, err := net.SplitHostPort(join)
	n, wrong := strconv.ParseUint(text, 10, 16)
	if err != nil || wrong != nil {
		return join, p.Config.Gossip.Listen.Port()
	}
	return host, uint16(n)
}

// withoutOwn returns the addresses that do not belong to this machine.
func withoutOwn(addresses []netip.Addr) []netip.Addr {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return addresses
	}
	isOwn := func(a netip.Addr) bool {
		return slices.ContainsFunc(own, func(network net.Addr) bool {
			prefix, err := netip.ParsePrefix(network.String())
			return err == nil && prefix.Addr().Unmap() == a && !a.IsLoopback()
		})
	}
	return slices.DeleteFunc(slices.Clone(addresses), isOwn)
}

// peerTime bounds the connection to a peer.
const peerTime = 2 * time.Second

func (p Checkup) peer(ctx context.Context, key string, address netip.AddrPort) []Finding {
	ctx, cancel := context.WithTimeout(ctx, peerTime)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address.String())
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return []Finding{p.note(key, fmt.Sprintf("no sidecar listens on %s", address), "start it if there should be one; peers may join later")}
	case err != nil:
		return []Finding{p.wrong(key, fmt.Sprintf("%s cannot be reached by TCP: %s", address, reason(err)),
			"open the port for TCP and UDP between the sidecars, or correct the address")}
	}
	_ = conn.Close()
	if refusesUDP(ctx, address) {
		return []Finding{p.wrong(key, fmt.Sprintf("%s accepts TCP and refuses UDP: health is shared late or not at all", address),
			fmt.Sprintf("publish the port for UDP too (%[1]d:%[1]d/udp)", address.Port()))}
	}
	return nil
}

// refusesUDP reports whether the system there answers that the UDP port is closed.
func refusesUDP(ctx context.Context, address netip.AddrPort) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", address.String())
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	const wait = 500 * time.Millisecond
	if err := conn.SetDeadline(time.Now().Add(wait)); err != nil {
		return false
	}
	if _, err := conn.Write(nil); err != nil { // an empty packet, which memberlist ignores
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	_, err = conn.Read(make([]byte, 1))
	return errors.Is(err, syscall.ECONNREFUSED)
}
