package app

import (
	"context"
	"net"
	"slices"
	"time"

	"outrider/gossip"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/health"
)

// serviceReady reports whether this replica takes requests of other services. A sleeping app is ready.
func (a *App) serviceReady() bool {
	return appIsUsable(a.clusters) && a.readyForCalls() == nil && (a.own.Running() || a.own.Sleeps())
}

// appIsUsable reports whether there is an app, and its health lets it take requests.
func appIsUsable(clusters *upstream.Registry) bool {
	app := clusters.Current().ByName[upstream.AppCluster]
	return app != nil && slices.ContainsFunc(app.Backends(), func(b *cluster.Backend) bool { return b.State() != cluster.Down && b.State() != cluster.Pending })
}

// announcedService returns what this sidecar tells its peers about its service.
func (a *App) announcedService() gossip.Service {
	for _, l := range a.listeners.Load().requests {
		if !l.Service || l.net == nil {
			continue
		}
		if at, ok := l.net.Addr().(*net.TCPAddr); ok {
			return gossip.Service{
				Name: a.active.Load().config.Service.Name, Port: at.AddrPort().Port(),
				Serves: a.clusters.Current().ByName[upstream.AppCluster] != nil, Ready: a.serviceReady(), Leaving: a.shuttingDown.Load() || a.Draining(),
			}
		}
	}
	return gossip.Service{}
}

// healthChanged receives the changes of all backends.
func (a *App) healthChanged(c health.Change) {
	if c.Cluster == upstream.AppCluster {
		a.readinessChanged()
		a.captures.wake()
	} else if !a.own.Running() {
		a.own.Hold()
	}
}

// readinessChanged has announceReadiness look again. It does not block.
func (a *App) readinessChanged() {
	select {
	case a.readiness <- struct{}{}:
	default:
	}
}

// unreadyInterval is the time between two looks at an app that is not ready: callers may be waiting.
const unreadyInterval = 100 * time.Millisecond

// announceReadiness tells the peers at once when the app becomes ready or ceases to be, and when the
// state of the script changes, until ctx is done.
func (a *App) announceReadiness(ctx context.Context) {
	for {
		var again <-chan time.Time
		if s := a.announcedService(); s.Serves && !s.Ready && !s.Leaving {
			a.clusters.CheckStartingApp()
			again = time.After(unreadyInterval)
		}
		a.peers.Announce()
		select {
		case <-ctx.Done():
			return
		case <-a.readiness:
		case <-again:
		}
	}
}
