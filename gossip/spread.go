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
//
// It calls eachSecond after its own upkeep, so that an idle sidecar wakes up only once for both.
func (r *replication) spread(ctx context.Context, eachSecond func()) {
	upkeep := time.NewTicker(time.Second)
	defer upkeep.Stop()
	var ticked <-chan time.Time // nil: nothing is queued
	for {
		if ticked == nil && r.waiting() {
			ticked = time.After(r.tick)
		}
		select {
		case <-ctx.Done():
			return
		case <-upkeep.C:
			r.upkeep()
			eachSecond()
		case <-r.fresh:
			r.push()
		case <-ticked:
			ticked = nil
			r.transmit()
		}
	}
}

// waiting reports whether claims are queued and there is a peer to send them to.
func (r *replication) waiting() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.queue.waiting) > 0 && r.peers.count() > 0
}

// transmit sends the next queued claims to a few peers.
func (r *replication) transmit() {
	r.mu.Lock()
	to := r.peers.some(tickPeers, r.rng)
	r.mu.Unlock()
	for i := range to {
		claims := r.takeWaiting(packetSize - headerSize)
		if len(claims) == 0 {
			return
		}
		r.send(&to[i], encodeClaims(claims))
	}
}

// takeWaiting returns the next queued claims that fit into size bytes.
func (r *replication) takeWaiting(size int) []Claim {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.queue.take(size, transmissions(r.peers.count()+1), r.look(time.Now()))
}

func (r *replication) push() {
	packets, to := r.toPushNow()
	for i := range to {
		for _, packet := range packets {
			r.send(&to[i], packet)
		}
	}
}

func (r *replication) toPushNow() ([][]byte, []memberlist.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.toPush) == 0 && len(r.relayed) == 0 {
		return nil, nil
	}
	now := time.Now()
	claims := make([]Claim, 0, len(r.toPush))
	for at := range r.toPush {
		if c, ok := r.store.get(at, now); ok {
			claims = append(claims, c)
		}
	}
	clear(r.toPush)
	packets := append(encodePackets(claims, packetSize), r.relayed...)
	r.relayed = nil
	return packets, r.peers.some(fanout, r.rng)
}

// upkeep repeats our own claims before they expire, and drops expired ones.
func (r *replication) upkeep() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for _, c := range r.store.repeat(repeatAge, now) {
		r.queue.push(c.register())
	}
	r.store.expire(now)
	r.queue.prune(r.look(now))
	if len(r.store.undelivered) > 0 {
		signal(r.changed)
	}
}

type report struct {
	change
	from Peer
}

// reportsReady returns a channel that receives a signal when takeReports has news.
func (r *replication) reportsReady() <-chan struct{} { return r.changed }

func (r *replication) takeReports() []report {
	r.mu.Lock()
	defer r.mu.Unlock()
	changes := r.store.take(time.Now())
	all := make([]report, len(changes))
	for i, c := range changes {
		from, _ := r.peers.observer(c.claim.Observer)
		all[i] = report{c, from}
	}
	return all
}
