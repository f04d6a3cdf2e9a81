package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"outrider/sidecar/config"
	"outrider/sidecar/netaddr"
)

// lookupTime bounds one DNS query.
const lookupTime = 5 * time.Second

// backends checks the name of each backend and the address that the sidecar would use.
func (p Checkup) backends(ctx context.Context, lookup Lookup) []Finding {
	var checks []func(context.Context) []Finding
	for _, c := range p.Config.Clusters {
		if own := p.Config.Process; c.Name == "app" && own != nil && (!p.Running || own.Idle > 0) {
			continue // the sidecar starts it
		}
		for i, b := range c.Backends {
			key := fmt.Sprintf("clusters.%s.backends[%d]", c.Name, i)
			checks = append(checks, func(ctx context.Context) []Finding { return p.backend(ctx, lookup, c, b, key) })
		}
	}
	return inParallel(ctx, checks)
}

func (p Checkup) backend(ctx context.Context, lookup Lookup, c config.Cluster, b config.Backend, key string) []Finding {
	if b.Socket != "" {
		return p.keepAlive(ctx, c, b, key, netaddr.Unix(b.Socket))
	}
	if b.Port == 0 {
		target, err := firstTarget(ctx, lookup, b.Host)
		if err != nil {
			return []Finding{p.wrong(key, fmt.Sprintf("the SRV records of %s cannot be looked up: %s", b.Host, reason(err)),
				"correct the name, or use a DNS server that knows it")}
		}
		b.Host, b.Port = target.Target, target.Port
	}
	addresses, err := resolve(ctx, lookup, b.Host)
	if err != nil {
		return []Finding{p.wrong(key, fmt.Sprintf("the name %s cannot be resolved: %s", b.Host, reason(err)),
			"correct the name, or connect the containers to a network that knows it")}
	}
	var found []Finding
	if len(addresses) == 1 {
		if owner := virtualOwner(ctx, lookup, b.Host, addresses[0]); owner != nil {
			found = append(found, p.wrong(key, fmt.Sprintf("%s is the virtual address of %s, %s: health checks and load balancing cannot see the backends behind it",
				b.Host, owner.name, addresses[0]), owner.remedy))
		}
	}
	address := reachable(ctx, candidates(addresses, c.Resolve.Family), b.Port)
	return append(found, p.keepAlive(ctx, c, b, key, netaddr.TCP(address))...)
}

// firstTarget returns the SRV record that is used first.
func firstTarget(ctx context.Context, lookup Lookup, name string) (*net.SRV, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	_, targets, err := lookup.LookupSRV(ctx, "", "", name)
	if err == nil && len(targets) == 0 {
		err = &net.DNSError{Err: "no SRV records", Name: name, IsNotFound: true}
	}
	if len(targets) == 0 { // an invalid target causes an error beside the valid ones
		return nil, err
	}
	return targets[0], nil
}

// resolve returns the addresses of a host, without duplicates.
func resolve(ctx context.Context, lookup Lookup, host string) ([]netip.Addr, error) {
	if config.IsLoopback(host) && !strings.Contains(host, ":") && host[0] > '9' {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}, nil // RFC 6761, section 6.3
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	texts, err := lookup.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	var addresses []netip.Addr
	for _, text := range texts {
		if ip, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, ip.Unmap())
		}
	}
	if len(addresses) == 0 {
		return nil, &net.DNSError{Err: "no addresses", Name: host, IsNotFound: true}
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	return slices.Compact(addresses), nil
}

// candidates returns the addresses of a backend that the sidecar would try: the first one of
// each family that it may use.
func candidates(addresses []netip.Addr, family config.Family) []netip.Addr {
	var all []netip.Addr
	first := func(fits func(netip.Addr) bool) {
		if i := slices.IndexFunc(addresses, fits); i >= 0 {
			all = append(all, addresses[i])
		}
	}
	if family != config.FamilyIPv6 {
		first(netip.Addr.Is4)
	}
	if family != config.FamilyIPv4 {
		first(netip.Addr.Is6)
	}
	if len(all) == 0 {
		return addresses[:1]
	}
	return all
}

// reachable returns the first address that accepts a connection, or the first one if none does.
func reachable(ctx context.Context, addresses []netip.Addr, port uint16) netip.AddrPort {
	first := netip.AddrPortFrom(addresses[0], port)
	if len(addresses) == 1 {
		return first
	}
	for _, a := range addresses {
		address := netip.AddrPortFrom(a, port)
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address.String())
		cancel()
		if err == nil {
			_ = conn.Close()
			return address
		}
	}
	return first
}
