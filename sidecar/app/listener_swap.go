package app

import (
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/app/internal/routing"
	"outrider/sidecar/app/internal/upstream"
)

// openSockets opens the sockets of new listeners. Those that the reload gives up stay open until it has succeeded.
func (r *reload) openSockets() error {
	leaving := r.app.listeners.Load().without(r.listeners).sockets()
	opened, err := r.app.openListeners(r.listeners, leaving, r.config.Limits.Backlog, time.Time{})
	if err != nil {
		return err
	}
	r.prepared.add(func() {}, opened.close)
	opened.publishTokens(r.app.log)
	return nil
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

// without returns the listeners whose sockets others do not have.
func (e *listeners) without(others *listeners) *listeners {
	theirs := others.sockets()
	return &listeners{
		requests: slices.DeleteFunc(slices.Clone(e.requests), func(l *listener) bool { return slices.Contains(theirs, l.net) }),
		admin:    slices.DeleteFunc(slices.Clone(e.admin), func(d *adminListener) bool { return slices.Contains(theirs, d.net) }),
	}
}
