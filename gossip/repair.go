package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"
)

// repair requests the claims of peers whose digest differs, and answers such requests.
// Every sidecar pings one peer a second, and the acknowledgement carries the digests.
// Lost packets are therefore noticed within about a second, at no additional traffic
// while nothing is lost.
func (m *Mesh) repair(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.repairs:
		}
		for _, node := range m.takeAsks() {
			m.send(&node.node, encodeAsk(ask{digest: node.digest, name: m.ID()}))
		}
		for _, node := range m.takeAsked() {
			m.answer(&node.node, node.digest)
		}
	}
}

type asker struct {
	node   memberlist.Node
	digest uint64
}

// takeAsks returns the peers to query, each with the digest of our claims.
func (m *Mesh) takeAsks() []asker {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known(sorted(takeMap(m.toAsk)), func(string) uint64 { return m.store.digest(time.Now()) })
}

// takeAsked returns the peers that queried this sidecar, each with the digest that it
// sent.
func (m *Mesh) takeAsked() []asker {
	m.mu.Lock()
	defer m.mu.Unlock()
	asked := takeMap(m.asked)
	return m.known(sorted(asked), func(id string) uint64 { return asked[id] })
}

func (m *Mesh) known(ids []string, digest func(string) uint64) []asker {
	var all []asker
	for _, id := range ids {
		if p := m.peers.nodes[id]; p != nil {
			all = append(all, asker{p.node, digest(id)})
		}
	}
	return all
}

// answer sends all claims: up to two packets over UDP, more as a stream.
func (m *Mesh) answer(to *memberlist.Node, theirs uint64) {
	m.mu.Lock()
	now := time.Now()
	claims, ours := m.store.claims(now), m.store.digest(now)
	m.mu.Unlock()
	if ours == theirs || len(claims) == 0 {
		return
	}
	packets := encodePackets(claims, packetSize)
	if len(packets) <= 2 {
		for _, packet := range packets {
			m.send(to, packet)
		}
		return
	}
	if err := m.list().SendReliable(to, encodeClaims(claims)); err != nil {
		m.log.WithError(err).WithField("peer", to.Name).Debug("gossip: cannot send all claims")
	}
}
