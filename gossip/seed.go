package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

const (
	// lookupTimeout outlasts a silent first name server, which delays each name of the search list by 5 s.
	lookupTimeout = time.Minute
	lookupWait    = 250 * time.Millisecond // after which the addresses found so far are used
)

// seed is one entry of Options.Join with its latest addresses.
type seed struct {
	host  string
	port  uint16 // 0: that of this sidecar
	fault string // why the last lookup failed; logged when it changes; only the running lookup uses it

	// These are guarded by the group's mu.
	addrs     []netip.Addr // the latest answer
	resolving bool
}

// seedsOf returns the seeds of valid entries. Those that before has too keep their addresses.
func seedsOf(entries []string, port uint16, before []*seed) []*seed {
	seeds := make([]*seed, 0, len(entries))
	for _, entry := range entries {
		host, port, _ := splitJoin(entry, port)
		next := &seed{host: host, port: port}
		if i := slices.IndexFunc(before, func(s *seed) bool { return s.host == host && s.port == port }); i >= 0 {
			next = before[i]
		} else if a, err := netip.ParseAddr(host); err == nil {
			next.addrs = []netip.Addr{a}
		}
		seeds = append(seeds, next)
	}
	return seeds
}

func splitJoin(entry string, otherwise uint16) (host string, port uint16, err error) {
	if a, err := netip.ParseAddr(entry); err == nil {
		return a.String(), otherwise, nil
	}
	host, text, err := net.SplitHostPort(entry)
	if addr := (*net.AddrError)(nil); errors.As(err, &addr) && addr.Err == "missing port in address" {
		host, text, err = entry, strconv.Itoa(int(otherwise)), nil
	}
	if err != nil || host == "" {
		return "", 0, fmt.Errorf("gossip: join %q: expected host:port, a host name or an IP address", entry)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("gossip: join %q: the port must be a number up to 65535", entry)
	}
	return host, uint16(n), nil
}

// seedAddresses returns the distinct addresses of the seeds, in their order. The caller holds mu.
func (d *discovery) seedAddresses() []netip.AddrPort {
	var all []netip.AddrPort
	seen := map[netip.AddrPort]bool{}
	for _, s := range d.seeds {
		for _, ip := range s.addrs {
			if a := netip.AddrPortFrom(ip.Unmap(), cmp.Or(s.port, d.address.Port())); !seen[a] {
				all, seen[a] = append(all, a), true
			}
		}
	}
	return all
}

// resolveSeeds looks up all names, and waits for at most lookupWait. A lookup that takes longer wakes the
// task join if it finds other addresses.
func (d *discovery) resolveSeeds(ctx context.Context) {
	waiting, stop := context.WithTimeout(ctx, lookupWait)
	defer stop()
	names := d.claimLookups()
	ended := make(chan struct{}, len(names))
	for _, s := range names {
		d.lookups.Go(func() {
			if d.resolve(ctx, s) && waiting.Err() != nil {
				d.searchNow()
			}
			ended <- struct{}{}
		})
	}
	for range names {
		select {
		case <-ended:
		case <-waiting.Done():
		}
	}
}

// awaitLookups returns when all lookups have ended, including those that resolveSeeds has not waited for.
func (d *discovery) awaitLookups() { d.lookups.Wait() }

// claimLookups returns the seeds that are names and have no running lookup, and marks them as having one.
func (d *discovery) claimLookups() (names []*seed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.seeds {
		if _, err := netip.ParseAddr(s.host); err != nil && !s.resolving {
			names, s.resolving = append(names, s), true
		}
	}
	return names
}

// resolve looks up a seed's addresses, and reports whether one is new. While no DNS server answers, the
// previous ones stay.
func (d *discovery) resolve(ctx context.Context, s *seed) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addrs, err := d.lookup(ctx, s.host)
	fault := ""
	if err != nil {
		addrs, fault = nil, err.Error()
	}
	d.logFault(ctx, s, fault)

	d.mu.Lock()
	defer d.mu.Unlock()
	found = slices.ContainsFunc(addrs, func(a netip.Addr) bool { return !slices.Contains(s.addrs, a) })
	if dns, ok := errors.AsType[*net.DNSError](err); err == nil || ok && dns.IsNotFound {
		s.addrs = addrs
	}
	s.resolving = false
	return found
}

// lookup resolves a host. memberlist would ask the first DNS server for a name with a dot
// before it looks into the hosts file.
func (d *discovery) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if d.resolver != nil {
		return d.resolver(ctx, host)
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

func (d *discovery) logFault(ctx context.Context, s *seed, fault string) {
	if fault == s.fault || errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	s.fault = fault
	if log := d.log.WithField("host", s.host); fault != "" {
		log.WithField("error", fault).Warn("gossip: a name in gossip.join cannot be resolved; retrying")
	} else {
		log.Info("gossip: a name in gossip.join resolves again")
	}
}
