package app

import (
	"net"
	"slices"

	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/outbound"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
)

// prepareOutbound gives the forward proxy among the listeners its rules.
func (a *App) prepareOutbound(c *config.Config, e *listeners, cs *upstream.Set) (err error) {
	if c.Outbound == nil {
		return nil
	}
	if a.calls == nil {
		a.calls = outbound.New(outbound.Options{
			Log: a.log, Environment: a.options.Environment, Resolver: a.options.Resolver, OnSkippedCassette: a.gaps.addSkipped,
			Certificate: a.setup.Certificate, Bundle: a.setup.Bundle,
			OwnAddresses: a.ownAddresses, Forget: func(b *cluster.Backend) { a.proxy.Forget(b) },
		})
	}
	for _, l := range e.requests {
		if l.Name == config.OutboundListener {
			l.rules, err = a.calls.Prepare(c, cs)
		}
	}
	return err
}

// ownAddresses returns the TCP addresses that the sidecar listens on.
func (a *App) ownAddresses() (own outbound.OwnAddresses) {
	all := a.listeners.Load()
	add := func(socket, of net.Listener) {
		isIncoming := func(l *listener) bool { return l.net == of && !l.FromApp && !l.TCP && !l.Service }
		switch tcp, ok := socket.Addr().(*net.TCPAddr); {
		case ok && slices.ContainsFunc(all.requests, isIncoming):
			own.Incoming = append(own.Incoming, tcp.AddrPort())
		case ok:
			own.Internal = append(own.Internal, tcp.AddrPort())
		}
	}
	for _, socket := range all.sockets() {
		add(socket, socket)
	}
	a.captures.each(func(c *capture) {
		if c.net != nil {
			add(c.net, c.of.net)
		}
	})
	if g := a.active.Load().config.Gossip; g != nil {
		own.Internal = append(own.Internal, g.Listen)
	}
	return own
}

// reportedClusters returns the clusters that reports on requests can name now.
func (a *App) reportedClusters() []string {
	return clusterLabels(a.active.Load().config, a.clusters.Current().Names)
}

// clusterLabels adds to the names of clusters the one for other hosts, if there can be calls to them.
func clusterLabels(c *config.Config, clusters []string) []string {
	if c.Outbound == nil {
		return clusters
	}
	return append(slices.Clip(clusters), admin.OtherHosts)
}
