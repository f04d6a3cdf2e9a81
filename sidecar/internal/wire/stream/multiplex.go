package stream

// Multiplexer is a Handler whose connection carries several exchanges at once. The connection
// then has three states: an exchange needs it (BeginUse), it is idle (EndUse), or it is closed.
type Multiplexer interface {
	Handler
	// Interrupted is called when the wait for input has ended with an error: ErrTimeout after
	// the time that Idle has returned or Expire, ErrStopped, ErrEvicted, or that of the
	// connection. It returns Keep to wait on, or closes the connection and returns Done.
	Interrupted(err error) Next
}

// inUse is the value of Conn.idleSince while exchanges need the connection.
const inUse = -1

// Multiplex tells the loop that the handler is a Multiplexer. It is served even if the memory
// limit is reached, since running exchanges may wait for what it reads. So its protocol needs flow control.
func (c *Conn) Multiplex() { c.multiplexed, c.flowControlled = true, true }

// BeginUse keeps the connection from being closed as an idle one although it waits for input.
// Only its owner may call it.
func (c *Conn) BeginUse() { c.idleSince.Store(inUse) }

// EndUse reverts BeginUse. Any goroutine may call it.
func (c *Conn) EndUse() {
	c.idleSince.Store(c.loop.alarm.Now())
	if c.loop.stopping.Load() && c.owner.CompareAndSwap(ownerIdle, ownerClosing) {
		c.transport.wakeRead()
	}
}

// endsWhenIdle reports whether the connection is closed as soon as it is idle.
func (c *Conn) endsWhenIdle() bool { return c.loop.stopping.Load() && c.idleSince.Load() != inUse }

// Expire ends the wait of an idle connection at once, as if its time was over. The next one has
// the time that Idle returns then. Any goroutine may call it.
func (c *Conn) Expire() {
	c.expired.Store(true)
	c.transport.wakeRead()
}

// takeExpiry reports whether Expire was called since the last call. Unlike a timer, that restarts the
// idle time: a client that has just been told to leave may still have a request on its way.
func (c *Conn) takeExpiry() bool {
	expired := c.expired.Swap(false)
	if expired {
		c.beginIdle()
	}
	return expired
}

// ContinueWith makes the task that serves c continue with next, which was not started, after it has
// returned c to the poller. That saves a switch to another goroutine. Only a handler may call
// it, before it returns Keep or More.
func (c *Conn) ContinueWith(next *Virtual) { c.next = &next.Conn }

// StartUpstream begins to serve a connection to a backend. It does not count in Busy while it
// waits for input, and is never idle in the sense of Evict and StopIdle.
func (l *Loop) StartUpstream(c *Conn, h Multiplexer) {
	c.setHandler(h)
	c.Multiplex()
	c.BeginUse()
	c.SetReadLimit(h.Idle())
	switch {
	case c.transport.idle():
	case c.transport.signalsClose():
		l.admit(c) // it has input already
	default:
		go c.serveAll()
	}
}

// endEvicted closes an idle connection that this task has taken over.
func (c *Conn) endEvicted() {
	if c.multiplexed {
		c.handler.(Multiplexer).Interrupted(ErrEvicted)
		return
	}
	c.Close()
	c.handler.Gone()
}
