package stream

// TakeOver serves c with h from now on, beginning with the bytes that were read and not used. The
// caller owns c and gives it up; a handler then returns Done. The connection is never idle in
// the sense of Evict and StopIdle.
func (c *Conn) TakeOver(h Multiplexer) {
	if _, isVirtual := c.transport.(*Virtual); isVirtual {
		c.loop.Go(func() { c.serveVirtual(h) })
		return
	}
	c.setHandler(h)
	c.wantsMore, c.multiplexed = false, true
	c.BeginUse()
	c.Resume(func() Next { return Keep })
}

// serveVirtual waits for input on its own task, since a Virtual cannot be idle.
func (c *Conn) serveVirtual(h Multiplexer) {
	for next := Keep; next != Done; {
		if len(c.Bytes()) > 0 {
			next = h.Serve()
			continue
		}
		c.ReleaseBuffer()
		c.SetReadLimit(h.Idle())
		if err := c.Fill(SmallBuffer, nil); err != nil {
			next = h.Interrupted(err)
		}
	}
}

// Lost reports whether the connection is known to be broken in both directions.
func (c *Conn) Lost() bool { return c.transport.lost() }

// Relay is a Multiplexer that writes its input to another connection as it is. The poller does that
// itself where it needs no waiting, which saves a task for each message. Both methods are called by the
// owner of the connection, and must not block.
type Relay interface {
	Multiplexer
	// Target returns the connection that the next input goes to; nil if Serve has to get it.
	Target() *Conn
	// Relayed reports a write to the target. Serve gets the bytes that were not written.
	Relayed(n int, err error)
}

// ExpireBlockedRelays calls Expire for each connection of a Relay to which a write is waiting. The writer
// does not read meanwhile, so only this Relay can notice that the writer's connection has broken.
func (l *Loop) ExpireBlockedRelays() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		if c.writeBy.Load() == 0 {
			continue
		}
		if _, isRelay := c.handler.(Relay); isRelay {
			c.Expire()
		}
	}
}
