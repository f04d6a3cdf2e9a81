package proxy

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"outrider/sidecar/internal/wire/stream"
)

const (
	// askNewAfter is the age at which a connection that was accepted during a drain is asked to close.
	// Its client may have nowhere else to go, and would otherwise connect again for every request.
	askNewAfter = time.Second

	// closeIdleAfter is the time that a connection has during a drain to get a response that asks it
	// to close. That loses nothing, whereas closing an idle connection may cross a request.
	closeIdleAfter = 2 * time.Second
)

// appDrain moves the clients of the app to other replicas before the app stops. A load balancer of
// connections, such as a Kubernetes Service, leaves open ones where they are.
type appDrain struct {
	server  *Server
	began   time.Duration // on the server's clock
	planned atomic.Bool   // a sweep will follow
}

// drainState holds what an appDrain needs to know of a client connection. Any goroutine may read it.
type drainState struct {
	accepted  time.Duration // on the server's clock; 0 unless that was during a drain
	usedApp   atomic.Bool   // it has carried a request to the app
	staysOpen atomic.Bool   // it waits with a part of a request, or speaks HTTP/2, whose session closes it
}

// DrainApp asks the clients of the app (see ListenerSettings.App) to close their connections, and
// closes those that stay idle, until UndrainApp. All requests are still served.
func (s *Server) DrainApp() {
	if d := (&appDrain{server: s, began: s.clock()}); s.appDrain.CompareAndSwap(nil, d) {
		d.sweep()
	}
}

// UndrainApp ends DrainApp.
func (s *Server) UndrainApp() { s.appDrain.Store(nil) }

// DrainsApp reports whether DrainApp is in effect.
func (s *Server) DrainsApp() bool { return s.appDrain.Load() != nil }

// sweep handles the connections that no response can ask to close. It plans the next sweep only if
// one of them is not due yet.
func (d *appDrain) sweep() {
	d.planned.Store(false)
	s, again := d.server, false
	if s.appDrain.Load() != d {
		return
	}
	s.goAway(func(c *client) bool {
		asks := d.asks(c)
		again = again || !asks && c.isOfApp()
		return asks
	})
	s.loop.EndIdleIf(func(h stream.Handler, idle time.Duration) bool {
		c, ok := h.(*client)
		if !ok || !c.isOfApp() || c.drain.staysOpen.Load() {
			return false
		}
		due := idle >= idleGrace && s.clock()-max(d.began, c.drain.accepted) >= closeIdleAfter
		again = again || !due
		return due
	})
	if again {
		d.planSweep()
	}
}

// planSweep makes sure that a sweep follows soon. The pause is random, so that a client which sends a
// request every two seconds does not meet the close each time.
func (d *appDrain) planSweep() {
	const shortest, longest = 100 * time.Millisecond, 250 * time.Millisecond
	if !d.planned.Load() && !d.planned.Swap(true) {
		time.AfterFunc(shortest+rand.N(longest-shortest), d.sweep)
	}
}

// asks reports whether the connection is to be asked to close now.
func (d *appDrain) asks(c *client) bool {
	return c.isOfApp() && (c.drain.accepted <= d.began || d.server.clock()-c.drain.accepted >= askNewAfter)
}

// isOfApp reports whether a drain of the app applies to the connection.
func (c *client) isOfApp() bool {
	l := c.listener.settings.Load()
	return l.App != nil && (l.OnlyApp || c.drain.usedApp.Load())
}

// isDrained reports whether a response has to ask the client to close its connection. HTTP/2 has
// GOAWAY for that.
func (c *client) isDrained() bool {
	d := c.server.appDrain.Load()
	return d != nil && c.stream == nil && !c.inMemory && d.asks(c)
}

// noteAccepted records the start of a connection.
func (c *client) noteAccepted() {
	if c.server.DrainsApp() {
		c.drain.accepted = c.server.clock()
	}
}

// noteAppRequest records that the connection carries a request to the app.
func (c *client) noteAppRequest() {
	if c.stream != nil {
		c = c.stream.carrier
	}
	if !c.drain.usedApp.Load() {
		c.drain.usedApp.Store(true)
		c.alertDrain()
	}
}

// noteWaiting records that the connection begins to wait for input.
func (c *client) noteWaiting() {
	hasPart := c.headDue != 0 && !onlyEmptyLines(c.conn.Bytes())
	if stays := c.session != nil || hasPart; stays != c.drain.staysOpen.Load() {
		c.drain.staysOpen.Store(stays)
	}
	c.alertDrain()
}

// alertDrain has a drain look at the connection, if there is one.
func (c *client) alertDrain() {
	if d := c.server.appDrain.Load(); d != nil && c.isOfApp() {
		d.planSweep()
	}
}
