package app

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// captures are the capture addresses of the listeners. They stand in for the app's own port, so they accept
// connections only while the app is up.
type captures struct {
	changed chan struct{} // changed buffers one signal that wakes followApp.

	mu  sync.Mutex // mu guards all, and its elements.
	all []*capture
}

// capture is the capture address of one listener.
type capture struct {
	of       *listener
	backlog  int
	net      net.Listener    // net is nil while the address is closed, and so is proxy.
	proxy    *proxy.Listener // It cannot be served again, so each opening has its own.
	reported bool            // The log already says that the address cannot be opened.
}

// setCaptures applies the listeners of a configuration, which must have their settings.
func (a *App) setCaptures(e *listeners) {
	a.captures.mu.Lock()
	defer a.captures.mu.Unlock()
	left := a.captures.all
	a.captures.all = nil
	for _, l := range e.requests {
		if l.Capture == "" {
			continue
		}
		c := new(capture)
		if i := slices.IndexFunc(left, func(old *capture) bool { return old.of.proxy == l.proxy && old.of.Capture == l.Capture }); i >= 0 {
			c = left[i]
			left = slices.Delete(left, i, i+1)
		}
		c.of, c.backlog = l, a.active.Load().config.Limits.Backlog
		if c.net != nil {
			c.proxy.Set(c.settings())
			_ = setBacklog(c.net, c.backlog) // the listener's own socket reports a failure
		}
		a.captures.all = append(a.captures.all, c)
	}
	for _, c := range left {
		a.closeCapture(c, "closed a capture address")
	}
	a.captures.wake()
}

// settings returns those of the listener, without what concerns only its own socket.
func (c *capture) settings() proxy.ListenerSettings {
	s := c.of.proxy.Settings()
	s.LoopbackOnly = false
	return s
}

// wake has followApp look again. It does not block.
func (cs *captures) wake() {
	select {
	case cs.changed <- struct{}{}:
	default:
	}
}

// followApp opens and closes the capture addresses as the app comes and goes, until ctx is done.
func (a *App) followApp(ctx context.Context) {
	for {
		if !a.appIsUsable() {
			a.captures.each(func(c *capture) { a.closeCapture(c, "refusing captured connections while the app is down") })
		} else if a.captures.anyClosed() && a.appPassesCheck(ctx) {
			a.captures.each(a.openCapture)
		}
		var again <-chan time.Time
		if a.captures.anyClosed() {
			a.clusters.CheckStartingApp()
			again = time.After(unreadyInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-a.captures.changed:
		case <-again:
		}
	}
}

// appPassesCheck checks the app now. Its state is not enough, because a backend is up before its first check.
func (a *App) appPassesCheck(ctx context.Context) bool {
	app := a.clusters.Current().ByName[upstream.AppCluster]
	if app == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, app.Config.Check.Timeout)
	defer cancel()
	return slices.ContainsFunc(app.Backends(), func(b *cluster.Backend) bool { return app.Readiness(b).Check(ctx, b.Addr()) == nil })
}

func (cs *captures) each(do func(*capture)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.all {
		do(c)
	}
}

func (cs *captures) anyClosed() (closed bool) {
	cs.each(func(c *capture) { closed = closed || c.net == nil })
	return closed
}

// openCapture opens a capture address, unless it is open. The caller holds captures.mu.
func (a *App) openCapture(c *capture) {
	if c.net != nil || a.shuttingDown.Load() {
		return
	}
	ln, err := a.options.Listen(c.of.Name+".capture", c.of.Capture)
	if err != nil {
		if !c.reported {
			c.log(a.log).WithError(err).Error("the capture address cannot be opened; stop the process that uses it, or choose another and run `outrider init` again")
		}
		c.reported = true
		return
	}
	_ = setBacklog(ln, c.backlog) // the listener's own socket reports a failure
	c.net, c.proxy, c.reported = ln, proxy.NewListener(c.settings()), false
	served := &listener{Listener: c.of.Listener, net: c.net, proxy: c.proxy}
	a.tasks.Go(func() { a.serve(served) })
	c.log(a.log).Info("serving captured requests")
}

// closeCapture closes a capture address, and lets its requests finish. The caller holds captures.mu.
func (a *App) closeCapture(c *capture, message string) {
	if c.net == nil {
		return
	}
	a.proxy.Close(c.proxy)
	_ = c.net.Close() // Close has no effect before the listener is served
	c.net, c.proxy = nil, nil
	c.log(a.log).Info(message)
}

func (c *capture) log(log logrus.FieldLogger) logrus.FieldLogger {
	return log.WithFields(logrus.Fields{"listener": c.of.Name, "address": c.of.Capture})
}
