package gossip

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/sirupsen/logrus"
)

// resolveConflicts pings each peer whose address a later process has announced. If it answers, that
// was no restart but a wrong address.
func (m *Mesh) resolveConflicts(ctx context.Context) {
	var pings sync.WaitGroup
	defer pings.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.contested:
		}
		m.mu.Lock()
		nodes := takeMap(m.peers.toPing)
		if later, ok := m.peers.at(m.address); ok && later.replaces(m.peers.self) {
			m.noteConflict(m.id, later)
		}
		m.mu.Unlock()
		for _, node := range nodes {
			pings.Go(func() {
				if _, err := m.list().Ping(node.Name, &net.UDPAddr{IP: node.Addr, Port: int(node.Port)}); err == nil {
					m.restore(node)
				}
			})
		}
	}
}

// restore takes back a replaced peer that has answered at its address.
func (m *Mesh) restore(node memberlist.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	node, replaced := m.peers.replaced[node.Name]
	if later, ok := m.peers.at(peerOf(node, time.Time{}).Address); ok && replaced {
		m.noteConflict(node.Name, later)
		delete(m.peers.changes.missing, node.Name) // it has not died
		m.replication.replaceObserver(m.peers.put(node, time.Now()))
		m.replication.request(node.Name)
	}
}

// noteConflict notes that a peer announces the address of another. The caller holds mu.
func (m *Mesh) noteConflict(owner string, wrong Peer) {
	m.peers.setMisplaced(wrong.ID, true)
	m.conflicts.Do(func() {
		m.log.WithFields(logrus.Fields{"address": wrong.Address, "owner": owner, "peer": wrong.ID}).Warn(
			"gossip: a peer announces the address of another sidecar; correct its gossip.advertise")
	})
}
