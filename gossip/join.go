package gossip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
)

const (
	rejoinInterval = 15 * time.Second
	firstRejoin    = time.Second // doubles each time while there are no peers
	lookupTimeout  = 5 * time.Second
	joinsAtOnce    = 8

	seekInterval = 500 * time.Millisecond // see missesSeeds
	seekFor      = 2 * time.Minute
)

// seed is one entry of Options.Join with its latest addresses. Only the task join uses
// it.
type seed struct {
	host  string
	port  uint16
	addrs []netip.AddrPort // the latest answer
	fault string           // why the last lookup failed; logged when it changes
}

// join looks for peers until ctx is done: it resolves all entries periodically and
// joins the addresses that are not members. Addresses that a name no longer resolves to
// are not tried again.
func (m *Mesh) join(ctx context.Context) {
	seeds := m.seeds(nil)
	interval := m.options.Rejoin
	if interval <= 0 {
		interval = rejoinInterval
	}
	wait := min(firstRejoin, interval)
	for {
		m.resolveAll(ctx, seeds)
		m.joinAll(ctx, seeds)
		switch {
		case m.missesSeeds(seeds):
			wait = min(seekInterval, interval)
		case m.alone():
			wait = min(2*wait, interval)
		default:
			wait = interval
		}
		select {
		case <-ctx.Done():
			return
		case <-m.rejoin:
			seeds, wait = m.seeds(seeds), min(firstRejoin, interval)
		case <-time.After(m.jittered(wait)):
		}
	}
}

// missesSeeds reports whether this sidecar belongs to a service, and has had no peer at an address of
// its seeds for less than seekFor. Sidecars that replace all seeds find only each other, so the rest has
// to look for them while calls wait.
func (m *Mesh) missesSeeds(seeds []*seed) bool {
	addresses := m.candidates(seeds)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seedPeers = m.seedPeers[:0]
	for _, p := range m.peers.nodes {
		if slices.Contains(addresses, p.Address) {
			m.seedPeers = append(m.seedPeers, p.ID)
		}
	}
	return len(seeds) > 0 && len(m.seedPeers) == 0 && m.info.Service.Name != "" && time.Since(m.seedsLost) < seekFor
}

// noteSeedGone begins to look for the seeds if a removed peer was the last one of them. The caller holds mu.
func (m *Mesh) noteSeedGone(id string) {
	i := slices.Index(m.seedPeers, id)
	if i < 0 {
		return
	}
	if m.seedPeers = slices.Delete(m.seedPeers, i, i+1); len(m.seedPeers) == 0 && m.info.Service.Name != "" {
		m.seedsLost = time.Now()
		signal(m.rejoin)
	}
}

// seeds returns the entries to join, with the addresses found earlier.
func (m *Mesh) seeds(before []*seed) []*seed {
	m.mu.Lock()
	joins := m.joins
	m.mu.Unlock()
	seeds := make([]*seed, 0, len(joins))
	for _, entry := range joins {
		port := m.options.Bind.Port()
		if port == 0 {
			port = m.address.Port()
		}
		host, port, err := splitJoin(entry, port)
		if err != nil {
			continue // New has refused it
		}
		next := &seed{host: host, port: port}
		if i := slices.IndexFunc(before, func(s *seed) bool { return s.host == host && s.port == port }); i >= 0 {
			next = before[i]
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

func (m *Mesh) resolveAll(ctx context.Context, seeds []*seed) {
	var lookups sync.WaitGroup
	for _, s := range seeds {
		lookups.Go(func() { m.resolve(ctx, s) })
	}
	lookups.Wait()
}

// resolve looks up a seed's addresses. While no DNS server answers, the previous ones
// stay.
func (m *Mesh) resolve(ctx context.Context, s *seed) {
	if a, err := netip.ParseAddr(s.host); err == nil {
		s.addrs = []netip.AddrPort{netip.AddrPortFrom(a.Unmap(), s.port)}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addrs, err := m.lookup(ctx, s.host)
	if err != nil {
		if dns := (*net.DNSError)(nil); errors.As(err, &dns) && dns.IsNotFound {
			s.addrs = nil
		}
		m.logFault(ctx, s, err.Error())
		return
	}
	s.addrs = s.addrs[:0]
	for _, a := range addrs {
		s.addrs = append(s.addrs, netip.AddrPortFrom(a.Unmap(), s.port))
	}
	m.logFault(ctx, s, "")
}

// lookup resolves a host. memberlist would ask the first DNS server for a name with a dot
// before it looks into the hosts file.
func (m *Mesh) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if m.options.Resolve != nil {
		return m.options.Resolve(ctx, host)
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

func (m *Mesh) logFault(ctx context.Context, s *seed, fault string) {
	if fault == s.fault || errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	s.fault = fault
	if log := m.log.WithField("host", s.host); fault != "" {
		log.WithField("error", fault).Warn("gossip: a name in gossip.join cannot be resolved; retrying")
	} else {
		log.Info("gossip: a name in gossip.join resolves again")
	}
}

// joinAll joins all addresses that are not members, a few at a time: most have become
// members once the first ones answered.
func (m *Mesh) joinAll(ctx context.Context, seeds []*seed) {
	var joins sync.WaitGroup
	defer joins.Wait()
	places := make(chan struct{}, joinsAtOnce)
	for _, address := range m.candidates(seeds) {
		select {
		case <-ctx.Done():
			return
		case places <- struct{}{}:
		}
		joins.Go(func() {
			defer func() { <-places }()
			m.joinOne(address)
		})
	}
}

// candidates returns the distinct addresses of the seeds without our own, in random
// order.
func (m *Mesh) candidates(seeds []*seed) []netip.AddrPort {
	unique := map[netip.AddrPort]bool{}
	for _, s := range seeds {
		for _, a := range s.addrs {
			if a != m.address {
				unique[a] = true
			}
		}
	}
	all := slices.SortedFunc(maps.Keys(unique), netip.AddrPort.Compare)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func (m *Mesh) joinOne(address netip.AddrPort) {
	m.mu.Lock()
	_, member := m.peers.at(address)
	before := m.peers.count()
	m.mu.Unlock()
	if member {
		return
	}
	if _, err := m.list.Join([]string{address.String()}); err != nil {
		m.log.WithError(err).WithField("address", address).Debug("gossip: join")
		return
	}
	if after := m.count(); after > before { // otherwise the address belongs to a known peer or to this sidecar
		m.log.WithFields(logrus.Fields{"address": address, "peers": after}).Info("gossip: joined")
	}
}

func (m *Mesh) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.peers.count()
}

func (m *Mesh) alone() bool { return m.count() == 0 }

// jittered shortens an interval at random, so that sidecars that started together
// spread out.
func (m *Mesh) jittered(d time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return d - time.Duration(m.rng.Int64N(int64(d)/5+1))
}
