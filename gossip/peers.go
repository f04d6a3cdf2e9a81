package gossip

import (
	"hash/fnv"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// peers holds the live members without this sidecar. It is a copy, because memberlist
// must not be called from its callbacks.
//
// Two processes cannot have one address at the same time. So the one that started later
// has replaced the other, which memberlist still takes for alive until its pings have
// failed for some seconds, or much longer if all sidecars restart at once.
type peers struct {
	self     Peer                       // this sidecar; its address is known after a moment
	nodes    map[string]*member         // by ID
	ids      []string                   // of nodes, sorted
	sum      uint64                     // of the fingerprints of ids
	replaced map[string]memberlist.Node // by ID: members whose address belongs to another process now
	changes  *membershipLog

	toPing    map[string]memberlist.Node // by ID: replaced, but perhaps alive
	misplaced map[string]bool            // by ID: another process answers at the address of this member

	unreported map[string]ServiceChange // by ID
	changed    chan struct{}            // capacity 1: unreported has entries
}

type member struct {
	Peer
	node     memberlist.Node
	revision uint64 // of Info.Service
}

func newPeers(self Peer) *peers {
	return &peers{
		self: self, nodes: map[string]*member{}, replaced: map[string]memberlist.Node{}, changes: newMembershipLog(),
		toPing: map[string]memberlist.Node{}, misplaced: map[string]bool{},
		unreported: map[string]ServiceChange{}, changed: make(chan struct{}, 1),
	}
}

// put adds or updates a member, and returns the observer that it replaces and its current
// one; 0 is none.
func (p *peers) put(node memberlist.Node, now time.Time) (before, after Observer) {
	peer := peerOf(node, now)
	if p.self.replaces(peer) {
		p.replaced[node.Name] = node
		return p.drop(node.Name), 0
	}
	if other, ok := p.at(peer.Address); ok && other.ID != peer.ID && !p.misplaced[peer.ID] && !p.misplaced[other.ID] {
		if other.replaces(peer) {
			p.replaced[node.Name], p.toPing[node.Name] = node, node
			return p.drop(node.Name), 0
		}
		if peer.replaces(other) {
			p.replaced[other.ID], p.toPing[other.ID] = p.nodes[other.ID].node, p.nodes[other.ID].node
			before = p.drop(other.ID)
		}
	}
	delete(p.replaced, node.Name)
	meta, _ := decodeMeta(node.Meta)
	old := p.nodes[node.Name]
	if old != nil {
		before, peer.Since = old.Observer, old.Since
		if old.revision > meta.revision { // a notice has overtaken this metadata
			peer.Info.Service, meta.revision = old.Info.Service, old.revision
		}
	} else {
		i, _ := slices.BinarySearch(p.ids, node.Name)
		p.ids = slices.Insert(p.ids, i, node.Name)
		p.sum += fingerprintOf(node.Name)
		p.changes.added(peer)
	}
	p.nodes[node.Name] = &member{Peer: peer, node: node, revision: meta.revision}
	if old == nil || old.Info.Service != peer.Info.Service {
		p.noteChange(ServiceChange{Peer: peer})
	}
	return before, peer.Observer
}

func peerOf(node memberlist.Node, now time.Time) Peer {
	peer := Peer{
		Name:    nameOf(node.Name),
		ID:      node.Name,
		Address: addressOfNode(&node),
		Since:   now,
	}
	if m, ok := decodeMeta(node.Meta); ok {
		peer.Observer, peer.Started, peer.Info = m.observer, m.started, m.info
	}
	return peer
}

func addressOfNode(node *memberlist.Node) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(node.Addr)
	return netip.AddrPortFrom(ip.Unmap(), node.Port)
}

// replaces reports whether p is a later process at the address of other.
func (p Peer) replaces(other Peer) bool {
	return p.ID != other.ID && p.Address == other.Address && !other.Started.IsZero() && p.Started.After(other.Started)
}

// locate sets this sidecar's address, and returns the observers of former processes there.
func (p *peers) locate(address netip.AddrPort) []Observer {
	p.self.Address = address
	var former []Observer
	for _, id := range slices.Clone(p.ids) {
		if m := p.nodes[id]; p.self.replaces(m.Peer) {
			p.replaced[id] = m.node
			former = append(former, p.drop(id))
		}
	}
	return former
}

// remove removes a member that left or died, and returns its observer. If its process was
// wrongly taken for the successor of another (a clock was set back), that one returns, and
// after is its observer.
func (p *peers) remove(id string) (before, after Observer) {
	delete(p.replaced, id)
	delete(p.misplaced, id)
	old := p.nodes[id]
	if old == nil {
		return 0, 0
	}
	before = p.drop(id)
	for _, node := range p.replaced {
		if peerOf(node, time.Time{}).Address == old.Address {
			_, after = p.put(node, time.Now())
			return before, after
		}
	}
	return before, 0
}

// drop removes a member and returns its observer; 0 if it is not there.
func (p *peers) drop(id string) Observer {
	old := p.nodes[id]
	if old == nil {
		return 0
	}
	delete(p.nodes, id)
	i, _ := slices.BinarySearch(p.ids, id)
	p.ids = slices.Delete(p.ids, i, i+1)
	p.sum -= fingerprintOf(id)
	p.changes.removed(old.Peer, time.Now())
	p.noteChange(ServiceChange{Peer: old.Peer, Gone: true})
	return old.Observer
}

// setMisplaced notes whether another process answers at the address of a member.
func (p *peers) setMisplaced(id string, misplaced bool) {
	if m := p.nodes[id]; m != nil && p.misplaced[id] != misplaced {
		p.misplaced[id] = misplaced
		p.noteChange(ServiceChange{Peer: m.Peer})
	}
}

func (p *peers) count() int { return len(p.nodes) }

// digest returns a sum over the IDs of all members, including this sidecar.
func (p *peers) digest(self string) uint64 { return p.sum + fingerprintOf(self) }

func fingerprintOf(id string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id))
	return h.Sum64()
}

func (p *peers) all() []Peer {
	all := make([]Peer, len(p.ids))
	for i, id := range p.ids {
		all[i] = p.nodes[id].Peer
	}
	return all
}

// observes reports whether a member has this observer ID.
func (p *peers) observes(o Observer) bool {
	_, ok := p.observer(o)
	return ok
}

func (p *peers) observer(o Observer) (Peer, bool) {
	for _, m := range p.nodes {
		if m.Observer == o {
			return m.Peer, true
		}
	}
	return Peer{}, false
}

// at returns a member with this address; a misplaced one only if there is no other.
func (p *peers) at(address netip.AddrPort) (peer Peer, ok bool) {
	for _, m := range p.nodes {
		if m.Address == address && (!ok || p.misplaced[peer.ID]) {
			peer, ok = m.Peer, true
		}
	}
	return peer, ok
}

// some returns at most n random members.
func (p *peers) some(n int, rng *rand.Rand) []memberlist.Node {
	n = min(n, len(p.ids))
	nodes := make([]memberlist.Node, 0, n)
	for _, i := range distinct(n, len(p.ids), rng) {
		nodes = append(nodes, p.nodes[p.ids[i]].node)
	}
	return nodes
}

// distinct returns n different numbers below limit; every set of them is equally likely
// (R. W. Floyd, Communications of the ACM 30(9), 1987).
func distinct(n, limit int, rng *rand.Rand) []int {
	var chosen []int
	for top := limit - n; top < limit; top++ {
		next := rng.IntN(top + 1)
		if slices.Contains(chosen, next) {
			next = top
		}
		chosen = append(chosen, next)
	}
	return chosen
}
