package gossip

import (
	"fmt"
	"time"
)

// replication keeps the claims of all sidecars equal: it stores them, spreads the new ones, and repairs what is
// lost. Its tasks are spread and repair.
type replication struct {
	*group
	tick time.Duration // The default is tickInterval.

	fresh   chan struct{} // fresh wakes spread to send new claims.
	repairs chan struct{} // repairs wakes repair to make up for lost packets.
	changed chan struct{} // changed says that takeReports has news.
	renamed chan struct{} // renamed says that this sidecar has a new observer ID to announce.

	// The group's mu guards all fields below.
	store   *store            // store holds the claims of all sidecars.
	queue   *queue            // queue holds the claims that are still being passed on.
	toPush  map[register]bool // These claims are new here, and have not been pushed yet.
	toAsk   map[string]bool   // The peers with these IDs have claims that differ from the store.
	asked   map[string]uint64 // The peers with these IDs and digests have requested the claims.
	relayed [][]byte          // These packets go out with the next push.
}

func newReplication(g *group, renamed chan struct{}) *replication {
	return &replication{
		group: g, tick: tickInterval, renamed: renamed,

		fresh:   make(chan struct{}, 1),
		repairs: make(chan struct{}, 1),
		changed: make(chan struct{}, 1),
		store:   newStore(randomObserver()),
		queue:   newQueue(),
		toPush:  map[register]bool{},
		toAsk:   map[string]bool{},
		asked:   map[string]uint64{},
	}
}

// observer returns the ID under which this sidecar makes claims. The caller holds mu.
func (r *replication) observer() Observer { return r.store.self }

// claims returns all live claims, sorted by observer and Seq.
func (r *replication) claims() []Claim {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.store.claims(time.Now())
}

// digest returns the digest of the claims, which peers compare with theirs. The caller holds mu.
func (r *replication) digest() uint64 { return r.store.digest(time.Now()) }

// publish makes a claim that is repeated, unless it says nothing new.
func (r *replication) publish(key string, state State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c, ok := r.store.write(key, state, time.Now()); ok {
		r.propagate(c.register())
	}
}

// publishOnce makes a claim that is not repeated.
func (r *replication) publishOnce(key string, state State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.propagate(r.store.writeOnce(key, state, time.Now()).register())
}

// merge merges claims from the network and propagates the new ones.
func (r *replication) merge(claims []Claim) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for _, c := range claims {
		result, reason := r.store.merge(c, now)
		switch result {
		case rejected:
			r.journal.reject(reason, fmt.Sprintf("%q %s by %s", c.Key, c.State, c.Observer))
		case changed:
			r.propagate(c.register())
		case repeated:
			r.queue.push(c.register())
			signal(r.fresh)
		case forged:
			r.journal.reject(Forged, fmt.Sprintf("%q %s", c.Key, c.State))
			r.rename(now)
		}
	}
	if len(r.store.undelivered) > 0 {
		signal(r.changed)
	}
}

// rename continues under a new observer ID, because another process makes claims under
// the current one.
func (r *replication) rename(now time.Time) {
	for _, c := range r.store.rename(randomObserver(), now) {
		r.propagate(c.register())
	}
	signal(r.renamed)
}

// propagate pushes a register to some peers immediately and queues it for all.
func (r *replication) propagate(at register) {
	r.toPush[at] = true
	r.queue.push(at)
	signal(r.fresh)
}

// relay pushes a packet to some peers, once. The caller holds mu.
func (r *replication) relay(packet []byte) {
	r.relayed = append(r.relayed, packet)
	signal(r.fresh)
}

// replaceObserver replaces one observer of a peer by another; 0 means none.
func (r *replication) replaceObserver(before, after Observer) {
	if before != 0 && before != after && !r.peers.observes(before) {
		r.store.forget(before)
		signal(r.changed)
	}
	if after != 0 {
		r.store.admit(after)
	}
}

// look returns the function by which the queue reads the store.
func (r *replication) look(now time.Time) func(register) (Claim, bool) {
	return func(at register) (Claim, bool) { return r.store.get(at, now) }
}
