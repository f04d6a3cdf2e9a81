package peering

import (
	"net/netip"
	"slices"
	"time"

	"outrider/gossip"
	"outrider/sidecar/cluster"
	"outrider/sidecar/health"
)

// Drain asks the peers to send no new requests to the app. It does nothing if no address of the app is
// of use to them.
func (p *Peers) Drain() {
	if p == nil {
		return
	}
	ours := p.appSubjects()
	if len(ours) == 0 {
		return
	}
	p.mu.Lock()
	if p.drained == nil {
		p.drainedSince = time.Now()
	}
	p.drained = ours
	p.mu.Unlock()
	for _, s := range ours {
		p.Publish(s, cluster.Draining)
	}
	p.Announce()
	p.options.Log.WithField("peers", p.mesh.Size()).Info("draining: the peers are asked to send no new requests to this sidecar's app")
}

// drainSpread is the time in which a drain reaches all peers, even if some packets are lost.
const drainSpread = 250 * time.Millisecond

// AwaitDrain waits until a drain has had time to spread, or is as old as limit. Peers ignore
// a drain that reaches them after the sidecar has left.
func (p *Peers) AwaitDrain(limit time.Duration) {
	if !p.Draining() || p.mesh.Size() == 0 {
		return
	}
	p.mu.Lock()
	age := time.Since(p.drainedSince)
	p.mu.Unlock()
	time.Sleep(min(drainSpread, limit) - age)
}

// Undrain withdraws Drain.
func (p *Peers) Undrain() {
	if p == nil {
		return
	}
	p.mu.Lock()
	ours := p.drained
	p.drained = nil
	p.mu.Unlock()
	for _, s := range ours {
		p.Publish(s, cluster.Up)
	}
	p.Announce()
	if ours != nil {
		p.options.Log.Info("no longer draining: the peers may send requests to this sidecar's app again")
	}
}

// Draining reports whether Drain is in effect.
func (p *Peers) Draining() bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.drained != nil
}

// appSubjects returns the addresses by which peers reach the app: its own port, and the
// listeners that forward to it.
func (p *Peers) appSubjects() []health.Subject {
	var all []health.Subject
	for _, at := range p.appAddresses() {
		if health.Shareable(at.Addr(), p.config.ShareLoopback) {
			all = append(all, health.Subject{Addr: at, Scope: p.config.Scope, Kind: health.ByOwner})
		}
	}
	return all
}

func (p *Peers) appAddresses() []netip.AddrPort {
	var all []netip.AddrPort
	ip := p.mesh.Address().Addr()
	for _, address := range p.options.AppAddresses() { // a Unix socket has no port
		if at, ok := portOn(ip, address); ok && !slices.Contains(all, at) {
			all = append(all, at)
		}
	}
	return all
}

// lastingDrain is the drain of a peer that has left. It stays in effect for a while, because
// the app usually stops shortly after its sidecar.
type lastingDrain struct {
	observer uint64
	from     netip.Addr
	until    time.Time
}

const maxLastingDrains = 256

// keepDrain reports whether a withdrawn claim is a drain that stays in effect for a while.
func (p *Peers) keepDrain(observer uint64, s health.Subject) bool {
	if s.Kind != health.ByOwner {
		return false
	}
	c, ok := p.monitor.ClaimFrom(observer, s)
	until := c.Made.Add(gossip.TTL)
	if !ok || c.State != cluster.Draining || !time.Now().Before(until) {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, again := p.lastingDrains[s]; again || len(p.lastingDrains) >= maxLastingDrains {
		return false
	}
	p.lastingDrains[s] = lastingDrain{observer, c.From, until}
	return true
}

// Tick ends the drains of peers that left long ago or have returned, and announces what has
// changed here.
func (p *Peers) Tick() {
	if p == nil {
		return
	}
	for s, d := range p.expiredDrains() {
		p.monitor.Forget(d.observer, s)
	}
	p.monitor.Share(p.countSharers())
	p.Announce()
}

func (p *Peers) expiredDrains() map[health.Subject]lastingDrain {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.lastingDrains) == 0 {
		return nil
	}
	over := make(map[health.Subject]lastingDrain)
	back := p.servingPeers()
	for s, d := range p.lastingDrains {
		if !time.Now().Before(d.until) || back[d.from] {
			over[s] = d
			delete(p.lastingDrains, s)
		}
	}
	return over
}

// servingPeers returns the addresses of peers that are not draining.
func (p *Peers) servingPeers() map[netip.Addr]bool {
	all := make(map[netip.Addr]bool)
	for _, peer := range p.mesh.Peers() {
		if !peer.Info.Draining {
			all[peer.Address.Addr()] = true
		}
	}
	return all
}
