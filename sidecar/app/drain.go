package app

import (
	"errors"
	"slices"

	"outrider/sidecar/app/internal/upstream"
)

var errNothingToDrain = errors.New("there is nothing to drain: set `app` to the address of the app next to this sidecar")

// Drain moves requests away from this sidecar's app: peers are asked to send no new ones while they
// have other backends, and clients to close their connections.
func (a *App) Drain() error {
	if !a.hasApp() {
		return errNothingToDrain
	}
	a.draining.Lock()
	defer a.draining.Unlock()
	a.peers.Drain()
	if !a.proxy.DrainsApp() {
		a.log.WithField("clients", a.proxy.Clients()).Info("draining: the app's clients are asked to close their connections")
		a.proxy.DrainApp()
	}
	a.peers.Announce()
	return nil
}

// Undrain withdraws Drain.
func (a *App) Undrain() error {
	a.draining.Lock()
	defer a.draining.Unlock()
	a.peers.Undrain()
	if a.proxy.DrainsApp() {
		a.proxy.UndrainApp()
		a.log.Info("no longer draining: the app's clients may keep their connections again")
	}
	a.peers.Announce()
	return nil
}

// Draining reports whether Drain is in effect.
func (a *App) Draining() bool { return a.proxy.DrainsApp() || a.peers.Draining() }

// hasApp reports whether there is an app next to this sidecar.
func (a *App) hasApp() bool {
	return a.active.Load().config.App != "" ||
		slices.ContainsFunc(a.listeners.Load().requests, func(l *listener) bool { return l.Cluster == upstream.AppCluster })
}
