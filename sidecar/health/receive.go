package health

import (
	"cmp"
	"slices"
	"time"

	"outrider/sidecar/cluster"
)

// Receive applies a claim of a peer. It is cheap and never blocks.
//
// "Down" makes a target that is Up a Suspect, if the claim comes from the same check as ours or from a
// failed connection. "Up" refutes earlier claims, and brings the next check of a target that is down here
// forward. "Draining", if the address is the peer's own, makes the target the last choice, for at most
// half of the targets of a cluster. A claim that is only repeated has no further effect.
func (m *Monitor) Receive(c Claim) {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	c.Made = earlier(c.Made, now)
	c.since = c.Made
	before, known := m.received[c.Endpoint][c.claimKey()]
	if known && before.State == cluster.Down && c.State == cluster.Down && !c.Kind.isReport() {
		c.since = before.since // a repetition
	}
	m.received.put(c)
	for _, w := range m.watchesAt(c.Endpoint, c.Kind) {
		if c.Kind == ByOwner {
			m.settleDrains(w.group, now)
		}
		m.handleClaim(w, c, now)
		m.settle(w, "", now)
	}
	m.notify()
}

// Forget removes a claim: its observer has left, or did not repeat it.
func (m *Monitor) Forget(observer uint64, s Subject) {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	m.received.drop(observer, s)
	for _, w := range m.watchesAt(s.Endpoint, s.Kind) {
		if s.Kind == ByOwner {
			m.settleDrains(w.group, now)
		}
		m.settle(w, "", now)
	}
	m.notify()
}

// ClaimFrom returns what an observer claims about a subject at present.
func (m *Monitor) ClaimFrom(observer uint64, s Subject) (Claim, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c, ok := m.received[s.Endpoint][claimKey{observer, s.Kind, s.Path}]
	return c, ok
}

// handleClaim notes what a claim says about a target, beyond being held.
func (m *Monitor) handleClaim(w *watch, c Claim, now time.Time) {
	switch {
	case w.target.Checker == nil || c.Kind == ByOwner:
	case c.Kind.isReport():
		w.traffic.receive(c)
	case c.State == cluster.Up:
		if sameCheck(c.Subject, w.target.Subject) {
			w.passed.note(c.Made, c.Peer)
		}
		m.checkRecovery(w, now)
	}
}

func (m *Monitor) peers() int {
	if m.membership == nil {
		return 0
	}
	return m.membership().Peers
}

// index makes a shared target known to claims about its endpoint.
func (m *Monitor) index(w *watch) {
	if w.target.Subject == (Subject{}) {
		return
	}
	p := w.target.Subject.Endpoint
	p.ServerName = ""
	m.endpoints[p] = append(m.endpoints[p], w)
	if w.target.Checker != nil {
		m.outages.add(w, m.received)
	}
}

// unindex reverts index. It must be called before the target changes.
func (m *Monitor) unindex(w *watch) {
	if w.target.Subject == (Subject{}) {
		return
	}
	p := w.target.Subject.Endpoint
	p.ServerName = ""
	m.endpoints[p] = slices.DeleteFunc(m.endpoints[p], func(other *watch) bool { return other == w })
	if len(m.endpoints[p]) == 0 {
		delete(m.endpoints, p)
	}
	if w.site != nil {
		m.outages.remove(w, m.received)
	}
}

// watchesAt returns the targets that a claim applies to. A server is drained under all
// its TLS names.
func (m *Monitor) watchesAt(p Endpoint, kind ClaimKind) []*watch {
	name := p.ServerName
	p.ServerName = ""
	here := m.endpoints[p]
	if kind == ByOwner {
		return here
	}
	var same []*watch
	for _, w := range here {
		if w.target.Subject.ServerName == name {
			same = append(same, w)
		}
	}
	return same
}

// claimsOn returns all claims about an endpoint and its draining, the latest first.
func (m *Monitor) claimsOn(p Endpoint) []Claim {
	all := m.received.claimsOn(p)
	if p.ServerName == "" {
		return all
	}
	p.ServerName = ""
	for _, c := range m.received.claimsOn(p) {
		if c.Kind == ByOwner {
			all = append(all, c)
		}
	}
	return all
}

// describeClaims adds the peers' claims to a status.
func (m *Monitor) describeClaims(s *Status) {
	if s.Endpoint == (Endpoint{}) {
		return
	}
	w, now := m.watches[s.Key], time.Now()
	s.Claims = slices.DeleteFunc(m.claimsOn(s.Endpoint), func(c Claim) bool { // reports are never withdrawn
		return c.Kind.isReport() && (c.State != cluster.Down || !w.counts(c.Made, now))
	})
	s.Contested = w.target.Checker != nil && w.streak.Good > 0 && !w.suspicion.raised() && m.received.down(w.target.Subject)
}

// settleDrains decides again which targets of a cluster count as draining: at most half of
// them, the longest draining first.
func (m *Monitor) settleDrains(g *group, now time.Time) {
	if len(m.received) == 0 && !slices.ContainsFunc(g.watches, func(w *watch) bool { return w.drained }) {
		return
	}
	var asking []drained
	for _, w := range g.watches {
		w.drained = false
		if since := m.drainedSince(w); !since.IsZero() {
			asking = append(asking, drained{w, since})
		}
	}
	slices.SortFunc(asking, func(a, b drained) int {
		return cmp.Or(a.since.Compare(b.since), a.watch.target.Addr.Compare(b.watch.target.Addr))
	})
	for _, d := range asking[:min(len(asking), len(g.watches)/2)] {
		d.watch.drained = true
	}
	for _, w := range g.watches {
		m.settle(w, "", now)
	}
}

type drained struct {
	watch *watch
	since time.Time
}

func (m *Monitor) drainedSince(w *watch) time.Time {
	if w.target.Subject == (Subject{}) {
		return time.Time{}
	}
	return m.received.draining(w.target.Subject.Endpoint, m.localPeers)
}
