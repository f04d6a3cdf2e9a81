package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	fanout     = 6    // peers that get a new claim immediately; a share of e^-6 of all peers is missed that way
	tickPeers  = 4    // that get queued claims at each tick
	packetSize = 1200 // bytes of a message in one packet; fits into an Ethernet frame with all headers
)

// tickInterval is the interval at which queued claims are sent. The ticker runs only
// while claims are queued; memberlist's own would wake up the process even when it has
// nothing to send.
const tickInterval = 50 * time.Millisecond

// spread pushes claims that are new to this sidecar to a few peers at once. Each of
// them does the same, so all know within a few round trips; the queue repairs what is
// lost. memberlist's own broadcasts wait for a tick on every sidecar that passes them on,
// which can add up to several hundred milliseconds.
func (m *Mesh) spread(ctx context.Context) {
	upkeep := time.NewTicker(time.Second)
	defer upkeep.Stop()
	var ticked <-chan time.Time // nil: nothing is queued
	for {
		if ticked == nil && m.waiting() {
			ticked = time.After(m.tick)
		}
		select {
		case <-ctx.Done():
			return
		case <-upkeep.C:
			m.upkeep()
			m.logMembership()
			m.checkAdvertised()
		case <-m.fresh:
			m.push()
		case <-ticked:
			ticked = nil
			m.transmit()
		}
	}
}

// waiting reports whether claims are queued and there is a peer to send them to.
func (m *Mesh) waiting() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.queue.waiting) > 0 && m.peers.count() > 0
}

// transmit sends the next queued claims to a few peers.
func (m *Mesh) transmit() {
	m.mu.Lock()
	to := m.peers.some(tickPeers, m.rng)
	m.mu.Unlock()
	for i := range to {
		claims := m.takeWaiting(packetSize - headerSize)
		if len(claims) == 0 {
			return
		}
		m.send(&to[i], encodeClaims(claims))
	}
}

// takeWaiting returns the next queued claims that fit into size bytes.
func (m *Mesh) takeWaiting(size int) []Claim {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.queue.take(size, transmissions(m.peers.count()+1), m.look(time.Now()))
}

func (m *Mesh) push() {
	packets, to := m.toPushNow()
	for i := range to {
		for _, packet := range packets {
			m.send(&to[i], packet)
		}
	}
}

func (m *Mesh) toPushNow() ([][]byte, []memberlist.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.toPush) == 0 && len(m.farewells) == 0 {
		return nil, nil
	}
	now := time.Now()
	claims := make([]Claim, 0, len(m.toPush))
	for at := range m.toPush {
		if c, ok := m.store.get(at, now); ok {
			claims = append(claims, c)
		}
	}
	clear(m.toPush)
	packets := append(encodePackets(claims, packetSize), m.farewells...)
	m.farewells = nil
	return packets, m.peers.some(fanout, m.rng)
}

// upkeep repeats our own claims before they expire, and drops expired ones.
func (m *Mesh) upkeep() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	for _, c := range m.store.repeat(repeatAge, now) {
		m.queue.push(c.register())
	}
	m.store.expire(now)
	m.queue.prune(m.look(now))
	if len(m.store.undelivered) > 0 {
		signal(m.changed)
	}
}

// deliver calls the Receiver and Options.OnService with the changes.
func (m *Mesh) deliver(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.peers.changed:
			m.reportServices()
			continue
		case <-m.changed:
		}
		for _, r := range m.takeReports() {
			if m.options.Receiver == nil {
				continue
			}
			if r.withdrawn {
				m.options.Receiver.Withdraw(r.claim.Observer, r.claim.Key)
			} else {
				m.options.Receiver.Receive(r.from, r.claim)
			}
		}
	}
}

type report struct {
	change
	from Peer
}

func (m *Mesh) takeReports() []report {
	m.mu.Lock()
	defer m.mu.Unlock()
	changes := m.store.take(time.Now())
	all := make([]report, len(changes))
	for i, c := range changes {
		from, _ := m.peers.observer(c.claim.Observer)
		all[i] = report{c, from}
	}
	return all
}
