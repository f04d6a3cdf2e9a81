package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

// delegate receives memberlist's callbacks. They come from many goroutines at once, and
// those for events hold a lock of memberlist, so that calling it back would deadlock.
// Nothing here blocks or sends; the tasks of Run do that.
type delegate Mesh

var (
	_ memberlist.Delegate      = (*delegate)(nil)
	_ memberlist.EventDelegate = (*delegate)(nil)
	_ memberlist.PingDelegate  = (*delegate)(nil)
)

// NodeMeta returns the metadata that all peers see of this sidecar.
func (d *delegate) NodeMeta(int) []byte {
	m := (*Mesh)(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	return encodeMeta(metadata{m.replication.observer(), m.peers.self.Started, m.info, m.revision})
}

// NotifyMsg handles a message from a peer. memberlist delivers the latest message first, and
// reuses b afterwards.
func (d *delegate) NotifyMsg(b []byte) {
	m := (*Mesh)(d)
	message, err := decode(b)
	if err != nil {
		m.journal.reject(reasonOfError(err), err.Error())
		return
	}
	m.replication.merge(message.claims)
	for _, n := range message.notices {
		m.noteService(n)
	}
	for _, id := range message.left {
		m.noteFarewell(id)
	}
	for _, g := range message.greetings {
		m.discovery.noteGreeting(g)
	}
	if message.ask != nil {
		m.replication.noteAsk(*message.ask)
	}
}

// GetBroadcasts fills the remaining space of a packet with queued claims.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	d.backlog.Store(limit < packetSize/2)
	claims := (*Mesh)(d).replication.takeWaiting(limit - overhead - headerSize)
	if len(claims) == 0 {
		return nil
	}
	return [][]byte{encodeClaims(claims)}
}

// LocalState returns all claims, for a full exchange.
func (d *delegate) LocalState(bool) []byte {
	return encodeClaims((*Mesh)(d).Claims())
}

// MergeRemoteState merges all claims of a peer.
func (d *delegate) MergeRemoteState(b []byte, _ bool) { d.NotifyMsg(b) }

// AckPayload returns the digests of the claims and of the members known here, 8 bytes
// each.
func (d *delegate) AckPayload() []byte {
	m := (*Mesh)(d)
	m.noteArrival()
	m.mu.Lock()
	defer m.mu.Unlock()
	b := binary.BigEndian.AppendUint64(nil, m.replication.digest())
	return binary.BigEndian.AppendUint64(b, m.peers.digest(m.id))
}

// NotifyPingComplete compares a peer's digests with our own. Bytes after them belong to
// later versions.
func (d *delegate) NotifyPingComplete(node *memberlist.Node, _ time.Duration, payload []byte) {
	m := (*Mesh)(d)
	m.noteArrival()
	m.journal.lateness.note(false)
	if len(payload) < 16 {
		m.journal.reject(Malformed, fmt.Sprintf("digests of %d bytes from %s", len(payload), node.Name))
		return
	}
	claims, members := binary.BigEndian.Uint64(payload), binary.BigEndian.Uint64(payload[8:])
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuteFarewell(node, time.Now())
	m.peers.setMisplaced(node.Name, false) // the address may have moved to it
	m.replication.compareClaims(node.Name, claims)
	m.discovery.compareMembers(node, members)
}

// NotifyJoin adds a peer.
func (d *delegate) NotifyJoin(node *memberlist.Node) { d.NotifyUpdate(node) }

// NotifyUpdate stores a peer's new metadata. The first peer is sent ours again, since that may have
// changed during the join.
func (d *delegate) NotifyUpdate(node *memberlist.Node) {
	m := (*Mesh)(d)
	if _, ok := decodeMeta(node.Meta); !ok {
		m.journal.reject(Malformed, fmt.Sprintf("the metadata of %s cannot be read, so its claims and its service are ignored; it needs release 1.9 or later", node.Name))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, left := m.departed[node.Name]; !left && node.Name != m.id {
		m.discovery.noteFound(addressOfNode(node))
		if len(m.peers.nodes) == 0 {
			signal(m.announce)
		}
		m.replication.replaceObserver(m.peers.put(*node, time.Now()))
		signal(m.contested)
	}
}

// NotifyLeave removes a peer that left or died. memberlist does not say which: node.State is
// not set.
func (d *delegate) NotifyLeave(node *memberlist.Node) {
	m := (*Mesh)(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.losePeer(node.Name)
	delete(m.departed, node.Name)
}

// losePeer removes a peer that may still be running.
func (m *Mesh) losePeer(id string) {
	if p := m.peers.nodes[id]; p != nil {
		m.discovery.noteLost(p.Peer)
	}
	m.removePeer(id)
}

func (m *Mesh) removePeer(id string) {
	m.replication.replaceObserver(m.peers.remove(id))
	m.discovery.noteGone(id)
	m.replication.cancelRepairs(id)
	signal(m.contested) // a member that it had replaced may have returned
}

func reasonOfError(err error) Reason {
	switch {
	case errors.Is(err, errOversized):
		return Oversized
	case errors.Is(err, errUnknownVersion):
		return UnknownVersion
	case errors.Is(err, errUnknownType):
		return UnknownType
	}
	return Malformed
}
