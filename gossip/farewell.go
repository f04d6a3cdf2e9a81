package gossip

import (
	"time"

	"github.com/hashicorp/memberlist"
)

// farewell is the state of a claim by which a sidecar announces its departure; the key is its ID.
// States from 128 on are not about a backend: they are the wire format of messages between sidecars.
const farewell State = 128

// farewellLinger is the time after its farewell in which a sidecar may still answer pings.
const farewellLinger = 10 * time.Second

func encodeFarewell(id string) []byte {
	return encodeClaims([]Claim{{State: farewell, Seq: 1, Key: id}})
}

// sayFarewell tells each peer that this sidecar has left. memberlist tells only a few, which may be
// leaving too, and its queue loses messages in a burst.
func (m *Mesh) sayFarewell() {
	m.mu.Lock()
	id, to := m.id, m.peers.some(m.peers.count(), m.rng)
	m.mu.Unlock()
	for i := range to {
		m.send(&to[i], encodeFarewell(id))
	}
}

// noteFarewell removes a peer that has left. If that is news, it is passed on like a claim.
func (m *Mesh) noteFarewell(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers.nodes[id]; p != nil && p.Info.Service.Name != "" {
		p.Info.Service.Leaving = true
	}
	if _, replaced := m.peers.replaced[id]; replaced || m.peers.nodes[id] != nil {
		m.removePeer(id)
		m.departed[id] = time.Now()
	}
	m.discovery.noteFarewell(id)
	if m.peers.changes.left(id) {
		m.replication.relay(encodeFarewell(id))
	}
}

// refuteFarewell restores a peer that answers long after a farewell, which was therefore forged.
// The caller holds mu.
func (m *Mesh) refuteFarewell(node *memberlist.Node, now time.Time) {
	if at, ok := m.departed[node.Name]; ok && now.Sub(at) > farewellLinger {
		delete(m.departed, node.Name)
		m.replication.replaceObserver(m.peers.put(*node, now))
	}
}
