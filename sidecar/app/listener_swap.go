package app

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/app/internal/routing"
	"outrider/sidecar/app/internal/upstream"
)

// openSockets opens the sockets of new listeners. A socket that the reload gives up stays open until the reload has
// succeeded, unless its port is needed, as for a change from 127.0.0.1:6188 to :6188. Such ports come last, so that
// a fault elsewhere interrupts nothing.
func (r *reload) openSockets() error {
	leaving := r.app.listeners.Load().without(r.listeners)
	if err := r.open(r.listeners.offPortsOf(leaving), 0); err != nil {
		return err
	}
	err := r.open(r.listeners, 0)
	if !errors.Is(err, syscall.EADDRINUSE) {
		return err
	}
	r.closeEarly(leaving.onPortsOf(r.listeners.notOpen()))
	return r.open(r.listeners, maxAddressWait)
}

// open opens the missing sockets of e, and waits for addresses that are in use.
func (r *reload) open(e *listeners, wait time.Duration) error {
	opened, err := r.app.openListeners(e, r.config.Limits.Backlog, time.Now().Add(wait))
	if err != nil {
		return err
	}
	r.prepared.add(func() {}, opened.close)
	opened.publishTokens(r.app.log)
	return nil
}

// closeEarly closes listeners before the reload has succeeded.
func (r *reload) closeEarly(e *listeners) {
	a := r.app
	before := a.listeners.Load()
	a.listeners.Store(before.without(e))
	a.closeListeners(e)
	r.prepared.add(func() {}, func() { a.reopen(before, e) })
}

// reopen serves all listeners of before again, after a reload has closed some of them and failed.
func (a *App) reopen(before, closed *listeners) {
	again := &listeners{requests: slices.Clone(before.requests), admin: slices.Clone(before.admin)}
	for i, l := range again.requests {
		if slices.Contains(closed.requests, l) {
			again.requests[i] = new(*l)
			again.requests[i].net, again.requests[i].proxy = nil, nil
		}
	}
	for i, d := range again.admin {
		if slices.Contains(closed.admin, d) {
			again.admin[i] = new(*d)
			again.admin[i].net, again.admin[i].server = nil, nil
		}
	}
	active := a.active.Load()
	opened, err := a.openListeners(again, active.config.Limits.Backlog, time.Now().Add(maxAddressWait))
	if err != nil {
		a.log.WithError(err).Error("a listener stays closed after a failed reload; reload again")
		return
	}
	opened.publishTokens(a.log)
	a.useListeners(again, active.route, a.clusters.Current())
}

// useListeners serves next, whose sockets are open, and closes the listeners that it does not reuse.
func (a *App) useListeners(next *listeners, to *routing.Route, cs *upstream.Set) {
	now := a.listeners.Swap(next)
	a.startListeners(next, to, cs)
	next.without(now).log(a.log)
	a.closeListeners(now.without(next))
}

// closeListeners closes listeners, and lets their requests finish.
func (a *App) closeListeners(e *listeners) {
	for _, l := range e.requests {
		a.proxy.Close(l.proxy)
		_ = l.net.Close() // Close has no effect before the listener is served
		a.log.WithFields(logrus.Fields{"listener": l.Name, "address": addressOf(l.net)}).Info("no longer serving requests")
	}
	for _, d := range e.admin {
		d.stop()
	}
}
