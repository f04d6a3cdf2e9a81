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
func (r *replication) repair(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.repairs:
		}
		for _, node := range r.takeAsks() {
			r.send(&node.node, encodeAsk(ask{digest: node.digest, name: r.ownID()}))
		}
		for _, node := range r.takeAsked() {
			r.answer(&node.node, node.digest)
		}
	}
}

type asker struct {
	node   memberlist.Node
	digest uint64
}

// takeAsks returns the peers to query, each with the digest of our claims.
func (r *replication) takeAsks() []asker {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known(sorted(takeMap(r.toAsk)), func(string) uint64 { return r.digest() })
}

// takeAsked returns the peers that queried this sidecar, each with the digest that it
// sent.
func (r *replication) takeAsked() []asker {
	r.mu.Lock()
	defer r.mu.Unlock()
	asked := takeMap(r.asked)
	return r.known(sorted(asked), func(id string) uint64 { return asked[id] })
}

func (r *replication) known(ids []string, digest func(string) uint64) []asker {
	var all []asker
	for _, id := range ids {
		if p := r.peers.nodes[id]; p != nil {
			all = append(all, asker{p.node, digest(id)})
		}
	}
	return all
}

// answer sends all claims: up to two packets over UDP, more as a stream.
func (r *replication) answer(to *memberlist.Node, theirs uint64) {
	r.mu.Lock()
	now := time.Now()
	claims, ours := r.store.claims(now), r.store.digest(now)
	r.mu.Unlock()
	if ours == theirs || len(claims) == 0 {
		return
	}
	packets := encodePackets(claims, packetSize)
	if len(packets) <= 2 {
		for _, packet := range packets {
			r.send(to, packet)
		}
		return
	}
	if err := r.list().SendReliable(to, encodeClaims(claims)); err != nil {
		r.log.WithError(err).WithField("peer", to.Name).Debug("gossip: cannot send all claims")
	}
}

// compareClaims notes the digest of the claims that a peer has. The caller holds mu.
func (r *replication) compareClaims(id string, digest uint64) {
	if digest != 0 && digest != r.digest() {
		r.request(id)
	}
}

// request has a peer asked for its claims. The caller holds mu.
func (r *replication) request(id string) {
	r.toAsk[id] = true
	signal(r.repairs)
}

func (r *replication) noteAsk(a ask) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, member := r.peers.nodes[a.name]; member {
		r.asked[a.name] = a.digest
		signal(r.repairs)
	}
}

// cancelRepairs forgets the requests to and from a peer. The caller holds mu.
func (r *replication) cancelRepairs(id string) {
	delete(r.toAsk, id)
	delete(r.asked, id)
}
