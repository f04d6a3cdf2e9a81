package gossip

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/sirupsen/logrus"
)

// group holds what the parts of a Mesh share: this sidecar, its peers, and the way to reach them.
type group struct {
	log     logrus.FieldLogger
	journal *journal
	current atomic.Pointer[memberlist.Memberlist] // Run replaces it when the address changes.

	// mu guards the fields below, and those of each part that say so. It is never held during a call into
	// memberlist, which calls back with locks of its own.
	mu sync.Mutex

	// Peers know this sidecar by its ID and its address, which change together.
	id      string
	address netip.AddrPort

	info  Info       // This sidecar announces it about itself.
	peers *peers     // peers holds the other members.
	rng   *rand.Rand // rng chooses peers and varies intervals.
}

func newGroup(o *Options) *group {
	id := idOf(o.Name, uint32(randomObserver()))
	return &group{log: o.Log, journal: newJournal(o.Log), id: id, info: o.Info, peers: newPeers(Peer{ID: id, Started: time.Now()}), rng: o.Rand}
}

func (g *group) ownID() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.id
}

func (g *group) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.peers.count()
}

func (g *group) alone() bool { return g.count() == 0 }

func (g *group) list() *memberlist.Memberlist { return g.current.Load() }

// send sends one packet. Errors are only logged: the network may lose packets anyway,
// and repair makes up for it.
func (g *group) send(to *memberlist.Node, packet []byte) {
	if err := g.list().SendBestEffort(to, packet); err != nil {
		g.log.WithError(err).WithField("peer", to.Name).Debug("gossip: cannot send a packet")
	}
}

// healthScore is Mesh.HealthScore after the start.
func (g *group) healthScore() int {
	late, _ := g.journal.lateness.get()
	return max(g.list().GetHealthScore(), late)
}
