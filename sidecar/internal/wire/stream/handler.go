package stream

import "time"

// Handler serves one client connection.
type Handler interface {
	// Serve is called in a goroutine when an idle connection has input. It returns how to
	// continue with the connection.
	Serve() Next
	// Idle returns how long the connection may wait for its first or next bytes.
	Idle() time.Duration
	// Gone is called once if the connection ends while it is idle. It must not block.
	Gone()
}

// Next tells the loop how to continue with a connection after Serve.
type Next uint8

// The results of Handler.Serve.
const (
	Done Next = iota // the handler has closed the connection, or another goroutine continues with it
	Keep             // the connection is idle: call Serve when there is input
	More             // the input is incomplete: call Serve when there is more, or no more will come
)

// The owner of a connection; no other goroutine may touch it. Ownership changes by
// compare-and-swap.
const (
	ownerTask    uint32 = iota // a goroutine that runs the handler
	ownerIdle                  // none: the connection is idle and waits for its client
	ownerClosing               // none: StopIdle or Evict has chosen this idle connection to be closed
	ownerPool                  // the pool in which it is parked
	ownerPoller                // the poller, which checks whether a parked connection has ended
)

// Start begins to serve a connection with h. A handler that has completed a TLS handshake
// on the connection calls it again with itself.
func (l *Loop) Start(c *Conn, h Handler) {
	if c.handler == nil { // during a handshake EndIdle finds the connection without one
		c.setHandler(h)
	}
	c.SetReadLimit(h.Idle())
	switch {
	case c.transport.idle():
	case c.transport.signalsClose():
		l.admit(c) // it has input already
	default:
		l.Go(c.serveAll)
	}
}

// setHandler takes the loop's lock, under which other goroutines read the handler.
func (c *Conn) setHandler(h Handler) {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	c.handler = h
}

// Resume calls serve in a new goroutine and continues with the connection as if its
// handler had returned the result. It replaces a handler that is stuck, which has to
// return Done if it ever does return.
func (c *Conn) Resume(serve func() Next) {
	c.loop.Go(func() {
		if serve() != Done && c.awaitNext() {
			c.serveAll()
		}
	})
}

// serveAll calls the handler for as long as there is input, and then serves the connection
// that ContinueWith has named.
func (c *Conn) serveAll() {
	for next := c; next != nil; {
		next = next.serveInput()
	}
}

// serveInput calls the handler for as long as there is input. It returns the connection that
// this task continues with; nil if there is none.
func (c *Conn) serveInput() *Conn {
	for {
		next := Keep
		if c.wantsMore || len(c.Bytes()) == 0 {
			next = c.readFirst()
		}
		if next == Keep && len(c.Bytes()) > 0 {
			c.owner.Store(ownerTask)
			next = c.serve()
		}
		if next == Done {
			return nil // another goroutine may own the connection now
		}
		c.wantsMore, c.ticket.Waited = next == More, 0
		other, l := c.next, c.loop
		c.next = nil
		if !c.awaitNext() {
			return l.admitted(other)
		}
		if other != nil {
			l.admit(other)
		}
	}
}

// serve calls the handler once. Connections that the poller woke were admitted before.
func (c *Conn) serve() Next {
	if c.transport.signalsClose() || c.multiplexed {
		return c.handler.Serve()
	}
	b := c.loop.Budget()
	b.Await(c)
	defer b.Done()
	return c.handler.Serve()
}

// readFirst reads the first bytes of the next request.
func (c *Conn) readFirst() Next {
	err := c.fillFirst()
	if err == nil || err == errNoData { //nolint:errorlint // never wrapped
		return Keep
	}
	if c.multiplexed {
		c.staysIdle = true
		return c.handler.(Multiplexer).Interrupted(err)
	}
	if len(c.Bytes()) > 0 {
		return Keep // the handler has to deal with an incomplete request
	}
	c.Close()
	c.handler.Gone()
	return Done
}

// awaitNext prepares the connection for the next request. It returns false if another
// goroutine will continue with it.
func (c *Conn) awaitNext() bool {
	if len(c.Bytes()) > 0 && (!c.wantsMore || c.readErr != nil) { // no event follows an end that was read
		return true
	}
	c.shrink()
	c.SetReadLimit(c.handler.Idle())
	return !c.transport.idle()
}
