package gossip

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/sirupsen/logrus"
)

// silenceLimit is the time without a packet after which the announced address is examined. A sidecar with
// peers gets about two a second.
const silenceLimit = 3 * time.Second

// noteArrival notes that a packet has arrived at the announced address.
func (m *Mesh) noteArrival() { m.arrival.Store(new(time.Now())) }

// arrivedWithin reports whether a packet has recently arrived at the announced address.
func (m *Mesh) arrivedWithin(d time.Duration) bool {
	last := m.arrival.Load()
	return last != nil && time.Since(*last) < d
}

// HearsPeers reports whether packets of peers arrive. Without them, peers stay members by TCP, but their claims
// come only with the rare exchanges of the member list.
func (m *Mesh) HearsPeers() bool { return m.arrivedWithin(2 * m.silenceLimit) }

// followAddress corrects the announced address whenever nothing arrives there and the host has a better one, and
// warns if the host has lost it. It returns when ctx is done or Leave is called, or with an error if the Mesh
// has stopped working.
func (m *Mesh) followAddress(ctx context.Context) error {
	var ticks <-chan time.Time
	if m.sockets != nil && !m.options.Bind.Addr().IsLoopback() {
		ticker := time.NewTicker(m.silenceLimit)
		defer ticker.Stop()
		ticks = ticker.C
	}
	local := ticks != nil && isLocal(m.Address().Addr()) // not so behind NAT
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.leave:
			return nil
		case <-ticks:
		}
		if m.arrivedWithin(m.silenceLimit) && !m.options.awaitsAddress(m.Address()) {
			continue
		}
		if err := m.correctAddress(); err != nil {
			return err
		}
		was, a := local, m.Address()
		if local = isLocal(a.Addr()); was && !local {
			m.log.WithFields(logrus.Fields{"address": a, "listen": m.options.Bind}).Warn(
				"gossip: this host no longer has the address that this sidecar announces, so peers cannot reach it; if gossip.listen or gossip.advertise names the address, correct that and restart")
		}
	}
}

// correctAddress moves to another address, if the Mesh may choose one and the present one is not its choice.
func (m *Mesh) correctAddress() error {
	if !m.options.choosesAddress() {
		return nil
	}
	from := m.Address()
	if own, err := m.localAddress(from.Addr()); err == nil && own != from.Addr() {
		return m.move(from, netip.AddrPortFrom(own, from.Port()))
	}
	return nil
}

// move leaves the group, and joins it again with another address. That takes a new ID, because memberlist
// ignores a known name at a new address.
func (m *Mesh) move(from, to netip.AddrPort) error {
	if log := m.log.WithFields(logrus.Fields{"address": to, "before": from}); m.options.awaitsAddress(from) {
		log.Info("gossip: this host has a network address now; joining")
	} else {
		log.Warn("gossip: no packets arrive at the announced address; joining again with another one")
	}
	m.leaveMembers()
	m.events.ended.Store(true)
	m.shutDown()
	m.startOver()
	if err := m.open(to); err != nil {
		return err
	}
	signal(m.announce)
	m.discovery.searchNow()
	return nil
}

// startOver takes a new ID, and forgets the members, which the next Memberlist has to find again.
func (m *Mesh) startOver() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	clear(m.peers.replaced)
	for _, id := range slices.Clone(m.peers.ids) {
		m.losePeer(id)
		delete(m.peers.changes.missing, id) // it has not died
	}
	clear(m.departed)
	m.departed[m.id] = now // some peers may have missed the farewell
	m.id = idOf(m.options.Name, uint32(randomObserver()))
	m.peers.self = Peer{ID: m.id, Started: now}
}

// events passes on the events of one Memberlist until that has ended. Its timers outlive it, and would
// declare peers dead.
type events struct {
	to    *delegate
	ended atomic.Bool
}

func (e *events) NotifyJoin(node *memberlist.Node) { e.NotifyUpdate(node) }

func (e *events) NotifyUpdate(node *memberlist.Node) {
	if !e.ended.Load() {
		e.to.NotifyUpdate(node)
	}
}

func (e *events) NotifyLeave(node *memberlist.Node) {
	if !e.ended.Load() {
		e.to.NotifyLeave(node)
	}
}
