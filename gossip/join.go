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
func (d *discovery) join(ctx context.Context) {
	interval := d.interval
	if interval <= 0 {
		interval = rejoinInterval
	}
	wait, rechecked := min(firstRejoin, interval), time.Now()
	for ctx.Err() == nil {
		d.resolveSeeds(ctx)
		d.search(ctx, d.renewContacts())
		if time.Since(rechecked) >= pushPullInterval {
			rechecked = time.Now()
			d.recheckAlias()
		}
		switch {
		case d.seeksSeeds():
			wait = min(seekInterval, interval)
		case d.alone():
			wait = min(2*wait, interval)
		default:
			wait = interval
		}
		if d.exchangeFor(ctx, d.jittered(wait), d.rejoin) {
			wait = min(firstRejoin, interval)
		}
	}
}

// renewContacts replaces the contacts, and returns their addresses in random order. They are those of the
// seeds, and of some lost peers if no peer is left at a seed's address.
func (d *discovery) renewContacts() []netip.AddrPort {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := d.seedAddresses()
	if d.noteSeedPeers(all); len(d.seedPeers) == 0 {
		all = append(all, d.lost.some(d.rng, time.Now())...)
	}
	if d.awaitsAddress(d.address) { // other hosts would take it for their own
		all = slices.DeleteFunc(all, func(a netip.AddrPort) bool { return !a.Addr().IsLoopback() })
	}
	before := d.contacts
	d.contacts = make(map[netip.AddrPort]*contact, len(all))
	for _, a := range all {
		if d.contacts[a] = before[a]; before[a] == nil {
			d.contacts[a] = &contact{}
		}
	}
	all = slices.SortedFunc(maps.Keys(d.contacts), netip.AddrPort.Compare)
	d.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// search greets the addresses that it does not recognize, and joins the sidecars that answer. That makes most
// of the other addresses members before it is their turn. The silent ones are left to joinSilent.
//
// While the pings of its group are late or unanswered, a sidecar tries only one address: its host may be short of
// CPU time, and gossip will bring most of the other sidecars anyway.
func (d *discovery) search(ctx context.Context, addresses []netip.AddrPort) {
	var greeted []netip.AddrPort
	for _, a := range addresses {
		if ctx.Err() == nil && d.greet(a) {
			greeted = append(greeted, a)
			d.exchangeFor(ctx, greetInterval, nil)
			if d.healthScore() >= strainedScore && !d.alone() {
				break
			}
		}
	}
	if len(greeted) == 0 {
		return
	}
	d.exchangeFor(ctx, answerWait, nil)
	select {
	case d.silent <- greeted:
	default: // those of an earlier search are still waiting
	}
}

// recognizes reports whether an address leads to this sidecar or to a member. A sidecar without peers trusts
// no alias: a load balancer may have sent its greeting back to it. Before its first exchange it trusts no member
// either: gossip for a former process at its address may have told it of a part of the group. The caller holds mu.
func (d *discovery) recognizes(a netip.AddrPort) bool {
	if _, member := d.peers.at(a); member && d.exchanged || a == d.address {
		return true
	}
	return d.isAlias(a) && d.exchanged && d.peers.count() > 0
}

// isAlias reports whether a contact has led to this sidecar or to a member. The caller holds mu.
func (d *discovery) isAlias(a netip.AddrPort) bool {
	c := d.contacts[a]
	return c != nil && (c.owner == d.id || d.peers.nodes[c.owner] != nil || c.anonymous)
}

// leadsToPeer reports whether an address is that of a peer, or an alias of one. The caller holds mu.
func (d *discovery) leadsToPeer(a netip.AddrPort) bool {
	_, member := d.peers.at(a)
	return member || d.isAlias(a) && d.contacts[a].owner != d.id
}

// recheckAlias has the members exchanged with one random alias. It may be the address of a load balancer, which
// also leads to sidecars that a partition has cut off.
func (d *discovery) recheckAlias() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for a := range d.contacts {
		if _, member := d.peers.at(a); !member && a != d.address && d.isAlias(a) {
			d.syncAt = a
			signal(d.exchanges)
			return
		}
	}
}

// seeksSeeds reports whether this sidecar belongs to a service, and has had no peer at an address of
// its seeds for less than seekFor. Sidecars that replace all seeds find only each other, so the rest has
// to look for them while calls wait.
func (d *discovery) seeksSeeds() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.noteSeedPeers(d.seedAddresses())
	return len(d.seeds) > 0 && len(d.seedPeers) == 0 && d.info.Service.Name != "" && time.Since(d.seedsLost) < seekFor
}

// noteSeedPeers notes the peers that the addresses of the seeds lead to. The caller holds mu.
func (d *discovery) noteSeedPeers(addresses []netip.AddrPort) {
	clear(d.seedPeers)
	for _, a := range addresses {
		if p, member := d.peers.at(a); member {
			d.seedPeers[p.ID] = true
		} else if c := d.contacts[a]; c != nil && d.peers.nodes[c.owner] != nil {
			d.seedPeers[c.owner] = true
		}
	}
}

// noteGone updates the contacts after the removal of a peer, and begins to look for the seeds if it was the
// last of them. The caller holds mu.
func (d *discovery) noteGone(id string) {
	for _, c := range d.contacts {
		c.anonymous = false
	}
	if !d.seedPeers[id] {
		return
	}
	if delete(d.seedPeers, id); len(d.seedPeers) == 0 && d.info.Service.Name != "" {
		d.seedsLost = time.Now()
		d.searchNow()
	}
}

// jittered shortens an interval at random, so that sidecars that started together
// spread out.
func (d *discovery) jittered(interval time.Duration) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return interval - time.Duration(d.rng.Int64N(int64(interval)/5+1))
}
