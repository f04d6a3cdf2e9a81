package stream

// IsIdle reports whether the connection waits for its client, so that Evict considers it.
func (c *Conn) IsIdle() bool { return c.owner.Load() == ownerIdle }

// InputEnded reports whether a read has failed. Only the connection's owner may call it.
func (c *Conn) InputEnded() bool { return c.readErr != nil }
