package peering

import (
	"net/netip"

	"outrider/gossip"
	"outrider/sidecar/app/internal/upstream"
)

// servicesChanged receives the news about peers that belong to a service.
func (p *Peers) servicesChanged(changes []gossip.ServiceChange) {
	p.countFleet()
	p.reportReplicas(changes)
}

// reportSelf reports a change of this sidecar's service or address, since a service may call itself. The caller
// holds announcing.
func (p *Peers) reportSelf(info gossip.Info) {
	before, address := p.self, p.mesh.Address()
	if !address.IsValid() || address == before.Address && info.Service == before.Info.Service {
		return
	}
	p.self = gossip.Peer{ID: p.mesh.ID(), Name: p.name, Address: address, Info: info}
	if before.Address.IsValid() && before.Address != address {
		before.Info.Service.Leaving = true
		p.reportReplicas([]gossip.ServiceChange{{Peer: before, Gone: true}})
	}
	p.reportReplicas([]gossip.ServiceChange{{Peer: p.self}})
}

// reportReplicas passes the changes of replicas to Options.OnReplicas.
func (p *Peers) reportReplicas(changes []gossip.ServiceChange) {
	var news []upstream.Replica
	for _, c := range changes {
		s := c.Peer.Info.Service
		news = append(news, upstream.Replica{
			ID: c.Peer.ID, Name: c.Peer.Name, Service: s.Name, Addr: netip.AddrPortFrom(c.Peer.Address.Addr(), s.Port),
			Release: c.Peer.Info.Release, Ready: s.Ready, Leaving: s.Leaving || !s.Serves, Lost: c.Gone, // a reload may have removed its app
		})
	}
	if p.service != "" {
		p.options.OnReplicas(news)
	}
}

// countFleet counts the peers that belong to this sidecar's service and stay, and those of all services.
func (p *Peers) countFleet() {
	var own, all int64
	for _, peer := range p.mesh.Peers() {
		if s := peer.Info.Service; s.Name != "" {
			if all++; s.Name == p.service && !s.Leaving {
				own++
			}
		}
	}
	p.ownService.Store(own)
	p.inServices.Store(all)
}

// Fleet returns the number of live sidecars of this one's service, including itself. Those without a
// service form a fleet of their own.
func (p *Peers) Fleet() int {
	switch {
	case p == nil:
		return 1
	case p.service != "":
		return int(p.ownService.Load()) + 1
	}
	return max(p.mesh.Size()-int(p.inServices.Load()), 0) + 1
}
