package gossip

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/time/rate"
)

// discovery finds peers: it looks up the seeds, greets their addresses and those of lost peers, and exchanges all
// members with the sidecars that it finds. Its tasks are join, joinSilent and answerGreetings.
type discovery struct {
	*group

	// These come from the Options.
	interval      time.Duration // Rejoin
	port          uint16        // of a seed that names none
	resolver      func(context.Context, string) ([]netip.Addr, error)
	awaitsAddress func(announced netip.AddrPort) bool

	lookups   sync.WaitGroup // Run waits for these name lookups before it returns.
	rejoin    chan struct{}  // rejoin wakes join; see searchNow.
	exchanges chan struct{}  // exchanges wakes exchangeFor to exchange members with a peer.
	unjoined  rate.Sometimes // unjoined limits the warning that joins fail.

	// questions passes the greetings of peers to answerGreetings. silent passes the addresses that
	// have not answered a greeting to joinSilent.
	questions chan greeting
	silent    chan []netip.AddrPort

	// The group's mu guards all fields below.
	seeds     []*seed                     // seeds come from Options.Join or SetJoin.
	lost      lostPeers                   // These peers have disappeared without a farewell.
	contacts  map[netip.AddrPort]*contact // Peers are looked for at these addresses.
	seedPeers map[string]bool             // The peers with these IDs were seeds at the last lookup.
	seedsLost time.Time                   // The last such peer was removed then, or New was called.

	// If pings keep showing that peers know other members, a full exchange with the peer at syncAt
	// becomes due. exchanged is set once any full exchange has succeeded.
	mismatches mismatches
	syncAt     netip.AddrPort
	exchanged  bool
}

func newDiscovery(g *group, o Options) *discovery {
	return &discovery{
		group: g, interval: o.Rejoin, port: o.Bind.Port(), resolver: o.Resolve, awaitsAddress: o.awaitsAddress,

		rejoin:    make(chan struct{}, 1),
		exchanges: make(chan struct{}, 1),
		unjoined:  rate.Sometimes{Interval: 10 * time.Minute},
		questions: make(chan greeting, maxQuestions),
		silent:    make(chan []netip.AddrPort, 1),
		seeds:     seedsOf(o.Join, o.Bind.Port(), nil),
		lost:      lostPeers{},
		seedPeers: map[string]bool{},
		seedsLost: time.Now(),
	}
}

// setSeeds replaces the seeds, and searches at once.
func (d *discovery) setSeeds(entries []string) error {
	for _, entry := range entries {
		if _, _, err := splitJoin(entry, d.port); err != nil {
			return err
		}
	}
	d.mu.Lock()
	d.seeds = seedsOf(entries, d.port, d.seeds)
	d.mu.Unlock()
	d.searchNow()
	return nil
}

func (d *discovery) hasSeeds() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.seeds) > 0
}

// searchNow makes join look for peers before its interval is over. It does not block.
func (d *discovery) searchNow() { signal(d.rejoin) }

// noteLost remembers a peer that has disappeared without a farewell, so that searches can try its address.
// The caller holds mu.
func (d *discovery) noteLost(p Peer) { d.lost.add(p, time.Now()) }

// noteFound forgets the lost peer at an address that a member has now. The caller holds mu.
func (d *discovery) noteFound(a netip.AddrPort) { delete(d.lost, a) }

// noteFarewell forgets a lost peer that turns out to have left. The caller holds mu.
func (d *discovery) noteFarewell(id string) { d.lost.left(id) }

// compareMembers notes the digest of the members that a peer knows. The caller holds mu.
func (d *discovery) compareMembers(node *memberlist.Node, members uint64) {
	if d.mismatches.note(members != d.peers.digest(d.id)) {
		d.syncAt = addressOfNode(node)
		signal(d.exchanges)
	}
}
