package gossip

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	rejoinInterval = 15 * time.Second
	firstRejoin    = time.Second // doubles each time while there are no peers

	seekInterval = 500 * time.Millisecond // see seeksSeeds
	seekFor      = 2 * time.Minute

	// greetInterval lets a live address answer before the next one is greeted. On a host that is short of CPU
	// time, the task itself is slowed down as much as the answer.
	greetInterval = 5 * time.Millisecond
	answerWait    = 100 * time.Millisecond // after the last greeting

	strainedScore = 2 // see HealthScore; one dead peer can cause 1
)

// contact is an address at which this sidecar looks for peers.
type contact struct {
	owner      string // ID of the sidecar that has answered the latest greeting; empty if none has
	anonymous  bool   // since the last departure of a peer, an exchange has succeeded here
	due        bool   // the owner is no member, and no exchange has begun since its answer
	exchanging bool
	failures   int // exchanges in a row that have failed although another sidecar had answered
}

// join looks for peers until ctx is done: it resolves the seeds periodically, and joins the sidecars at their
// addresses that are not members. Addresses that a name no longer resolves to are not tried again.
func (m *Mesh) join(ctx context.Context) {
	interval := m.options.Rejoin
	if interval <= 0 {
		interval = rejoinInterval
	}
	wait, rechecked := min(firstRejoin, interval), time.Now()
	for ctx.Err() == nil {
		m.resolveSeeds(ctx)
		m.search(ctx, m.renewContacts())
		if time.Since(rechecked) >= pushPullInterval {
			rechecked = time.Now()
			m.recheckAlias()
		}
		switch {
		case m.seeksSeeds():
			wait = min(seekInterval, interval)
		case m.alone():
			wait = min(2*wait, interval)
		default:
			wait = interval
		}
		if m.exchangeFor(ctx, m.jittered(wait), m.rejoin) {
			wait = min(firstRejoin, interval)
		}
	}
}

// renewContacts replaces the contacts, and returns their addresses in random order. They are those of the
// seeds, and of some lost peers if no peer is left at a seed's address.
func (m *Mesh) renewContacts() []netip.AddrPort {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.seedAddresses()
	if m.noteSeedPeers(all); len(m.seedPeers) == 0 {
		all = append(all, m.lost.some(m.rng, time.Now())...)
	}
	if m.awaitsAddress(m.address) { // other hosts would take it for their own
		all = slices.DeleteFunc(all, func(a netip.AddrPort) bool { return !a.Addr().IsLoopback() })
	}
	before := m.contacts
	m.contacts = make(map[netip.AddrPort]*contact, len(all))
	for _, a := range all {
		if m.contacts[a] = before[a]; before[a] == nil {
			m.contacts[a] = &contact{}
		}
	}
	all = slices.SortedFunc(maps.Keys(m.contacts), netip.AddrPort.Compare)
	m.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// search greets the addresses that it does not recognize, and joins the sidecars that answer. That makes most
// of the other addresses members before it is their turn. The silent ones are left to joinSilent.
//
// While the pings of its group are late or unanswered, a sidecar tries only one address: its host may be short of
// CPU time, and gossip will bring most of the other sidecars anyway.
func (m *Mesh) search(ctx context.Context, addresses []netip.AddrPort) {
	var greeted []netip.AddrPort
	for _, a := range addresses {
		if ctx.Err() == nil && m.greet(a) {
			greeted = append(greeted, a)
			m.exchangeFor(ctx, greetInterval, nil)
			if m.HealthScore() >= strainedScore && !m.alone() {
				break
			}
		}
	}
	if len(greeted) == 0 {
		return
	}
	m.exchangeFor(ctx, answerWait, nil)
	select {
	case m.silent <- greeted:
	default: // those of an earlier search are still waiting
	}
}

// recognizes reports whether an address leads to this sidecar or to a member. A sidecar without peers trusts
// no alias: a load balancer may have sent its greeting back to it. Before its first exchange it trusts no member
// either: gossip for a former process at its address may have told it of a part of the group. The caller holds mu.
func (m *Mesh) recognizes(a netip.AddrPort) bool {
	if _, member := m.peers.at(a); member && m.exchanged || a == m.address {
		return true
	}
	return m.isAlias(a) && m.exchanged && m.peers.count() > 0
}

// isAlias reports whether a contact has led to this sidecar or to a member. The caller holds mu.
func (m *Mesh) isAlias(a netip.AddrPort) bool {
	c := m.contacts[a]
	return c != nil && (c.owner == m.id || m.peers.nodes[c.owner] != nil || c.anonymous)
}

// leadsToPeer reports whether an address is that of a peer, or an alias of one. The caller holds mu.
func (m *Mesh) leadsToPeer(a netip.AddrPort) bool {
	_, member := m.peers.at(a)
	return member || m.isAlias(a) && m.contacts[a].owner != m.id
}

// recheckAlias has the members exchanged with one random alias. It may be the address of a load balancer, which
// also leads to sidecars that a partition has cut off.
func (m *Mesh) recheckAlias() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for a := range m.contacts {
		if _, member := m.peers.at(a); !member && a != m.address && m.isAlias(a) {
			m.syncAt = a
			signal(m.exchanges)
			return
		}
	}
}

// seeksSeeds reports whether this sidecar belongs to a service, and has had no peer at an address of
// its seeds for less than seekFor. Sidecars that replace all seeds find only each other, so the rest has
// to look for them while calls wait.
func (m *Mesh) seeksSeeds() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.noteSeedPeers(m.seedAddresses())
	return len(m.seeds) > 0 && len(m.seedPeers) == 0 && m.info.Service.Name != "" && time.Since(m.seedsLost) < seekFor
}

// noteSeedPeers notes the peers that the addresses of the seeds lead to. The caller holds mu.
func (m *Mesh) noteSeedPeers(addresses []netip.AddrPort) {
	clear(m.seedPeers)
	for _, a := range addresses {
		if p, member := m.peers.at(a); member {
			m.seedPeers[p.ID] = true
		} else if c := m.contacts[a]; c != nil && m.peers.nodes[c.owner] != nil {
			m.seedPeers[c.owner] = true
		}
	}
}

// noteGone updates the contacts after the removal of a peer, and begins to look for the seeds if it was the
// last of them. The caller holds mu.
func (m *Mesh) noteGone(id string) {
	for _, c := range m.contacts {
		c.anonymous = false
	}
	if !m.seedPeers[id] {
		return
	}
	if delete(m.seedPeers, id); len(m.seedPeers) == 0 && m.info.Service.Name != "" {
		m.seedsLost = time.Now()
		signal(m.rejoin)
	}
}

// jittered shortens an interval at random, so that sidecars that started together
// spread out.
func (m *Mesh) jittered(d time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return d - time.Duration(m.rng.Int64N(int64(d)/5+1))
}
