package stream

import "time"

// IsIdle reports whether the connection waits for its client, so that Evict considers it.
func (c *Conn) IsIdle() bool { return c.owner.Load() == ownerIdle }

// InputEnded reports whether a read has failed. Only the connection's owner may call it.
func (c *Conn) InputEnded() bool { return c.readErr != nil }

// SetVanishedAfter sets the silence after which a peer counts as vanished. Call it before Run.
func (l *Loop) SetVanishedAfter(d time.Duration) { l.vanishedAfter = d }
