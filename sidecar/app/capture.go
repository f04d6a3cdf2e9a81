package app

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/proxy"
)

// captures are the capture addresses of the listeners. They stand in for the app's own port, so they open
// once the app is up. They close while it is down if every request would fail: callers try another replica after a
// refused connection, but not after 503.
type captures struct {
	captureOptions
	changed chan struct{} // changed buffers one signal that wakes followApp.

	mu  sync.Mutex // mu guards all, and its elements.
	all []*capture
}

// captureOptions are the dependencies of captures.
type captureOptions struct {
	log          logrus.FieldLogger
	clusters     *upstream.Registry
	shuttingDown *atomic.Bool // Once it is set, no address is opened.
	listen       func(name, address string) (net.Listener, error)
	serve        func(*listener)       // serve starts a task that accepts connections.
	stopServing  func(*proxy.Listener) // stopServing lets the requests in progress finish.
	firstStart   time.Duration         // firstStart holds the rest of appStartWait.
}

// appStartWait is the time after which an address that serves without the app opens, although the app has never
// been up. Until then, a script that waits for the port waits for the app. An app that takes longer may be gone for good.
// The time counts from the creation of the network, so that a restart of the sidecar alone does not begin it again.
const appStartWait = time.Minute

// capture is the capture address of one listener.
type capture struct {
	of       *listener
	backlog  int
	needsApp bool            // Every request fails while the app is down.
	net      net.Listener    // net is nil while the address is closed, and so is proxy.
	proxy    *proxy.Listener // It cannot be served again, so each opening has its own.
	reported bool            // The log already says that the address cannot be opened.
}

func newCaptures(o captureOptions) *captures {
	return &captures{captureOptions: o, changed: make(chan struct{}, 1)}
}

// set applies the listeners of a configuration, which must have their settings.
func (cs *captures) set(all []*listener, configured *config.Config) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	left := cs.all
	cs.all = nil
	for _, l := range all {
		if l.Capture == "" {
			continue
		}
		c := new(capture)
		if i := slices.IndexFunc(left, func(old *capture) bool { return old.of.proxy == l.proxy && old.of.Capture == l.Capture }); i >= 0 {
			c = left[i]
			left = slices.Delete(left, i, i+1)
		}
		c.of, c.backlog, c.needsApp = l, configured.Limits.Backlog, !configured.ServesWithoutApp(l.Listener)
		if c.net != nil {
			c.proxy.Set(c.settings())
			_ = setBacklog(c.net, c.backlog) // the listener's own socket reports a failure
		}
		cs.all = append(cs.all, c)
	}
	for _, c := range left {
		cs.close(c, "closed a capture address")
	}
	cs.wake()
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
func (cs *captures) followApp(ctx context.Context) {
	for began, wasUp := time.Now(), false; ; {
		isDown := !appIsUsable(cs.clusters)
		isUp := !isDown && cs.anyClosed() && cs.appPassesCheck(ctx)
		wasUp = wasUp || isUp
		cs.each(func(c *capture) {
			switch {
			case isDown && c.needsApp:
				cs.close(c, "refusing captured connections while the app is down")
			case isUp, !c.needsApp && (wasUp || time.Since(began) >= cs.firstStart):
				cs.open(c)
			}
		})
		var again <-chan time.Time
		if cs.anyClosed() {
			cs.clusters.CheckStartingApp()
			again = time.After(unreadyInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-cs.changed:
		case <-again:
		}
	}
}

// appPassesCheck checks the app now. Its state is not enough, because a backend is up before its first check.
func (cs *captures) appPassesCheck(ctx context.Context) bool {
	app := cs.clusters.Current().ByName[upstream.AppCluster]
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

// open opens a capture address, unless it is open. The caller holds mu.
func (cs *captures) open(c *capture) {
	if c.net != nil || cs.shuttingDown.Load() {
		return
	}
	ln, err := cs.listen(c.of.Name+".capture", c.of.Capture)
	if err != nil {
		if !c.reported {
			c.log(cs.log).WithError(err).Error("the capture address cannot be opened; stop the process that uses it, or choose another and run `outrider init` again")
		}
		c.reported = true
		return
	}
	_ = setBacklog(ln, c.backlog) // the listener's own socket reports a failure
	c.net, c.proxy, c.reported = ln, proxy.NewListener(c.settings()), false
	cs.serve(&listener{Listener: c.of.Listener, net: c.net, proxy: c.proxy})
	c.log(cs.log).Info("serving captured requests")
}

// close closes a capture address, and lets its requests finish. The caller holds mu.
func (cs *captures) close(c *capture, message string) {
	if c.net == nil {
		return
	}
	cs.stopServing(c.proxy)
	_ = c.net.Close() // Close has no effect before the listener is served
	c.net, c.proxy = nil, nil
	c.log(cs.log).Info(message)
}

func (c *capture) log(log logrus.FieldLogger) logrus.FieldLogger {
	return log.WithFields(logrus.Fields{"listener": c.of.Name, "address": c.of.Capture})
}
