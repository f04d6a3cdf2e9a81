package gossip

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

const (
	maxLost       = 256
	lostPerSearch = 8
	lostMemory    = 24 * time.Hour
)

// lostPeers holds the peers that have disappeared without a farewell, by address. They may be running
// on the other side of a partition.
type lostPeers map[netip.AddrPort]lostPeer

type lostPeer struct {
	id    string
	since time.Time
}

// add remembers a peer, if necessary in place of the one that was lost first.
func (l lostPeers) add(p Peer, now time.Time) {
	l[p.Address] = lostPeer{p.ID, now}
	if len(l) > maxLost {
		delete(l, slices.MinFunc(slices.Collect(maps.Keys(l)), func(a, b netip.AddrPort) int { return l[a].since.Compare(l[b].since) }))
	}
}

// left forgets a peer whose farewell has arrived after its removal.
func (l lostPeers) left(id string) {
	maps.DeleteFunc(l, func(_ netip.AddrPort, p lostPeer) bool { return p.id == id })
}

// some returns at most lostPerSearch random addresses.
func (l lostPeers) some(rng *rand.Rand, now time.Time) (some []netip.AddrPort) {
	maps.DeleteFunc(l, func(_ netip.AddrPort, p lostPeer) bool { return now.Sub(p.since) > lostMemory })
	all := slices.SortedFunc(maps.Keys(l), netip.AddrPort.Compare)
	for _, i := range distinct(min(lostPerSearch, len(all)), len(all), rng) {
		some = append(some, all[i])
	}
	return some
}
