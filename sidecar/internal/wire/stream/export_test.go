package stream

import "time"

// IsIdle reports whether the connection waits for its client, so that Evict considers it.
func (c *Conn) IsIdle() bool { return c.owner.Load() == ownerIdle }

// InputEnded reports whether a read has failed. Only the connection's owner may call it.
func (c *Conn) InputEnded() bool { return c.readErr != nil }

// SetVanishedAfter sets the silence after which a peer counts as vanished. Call it before Run.
func (l *Loop) SetVanishedAfter(d time.Duration) { l.vanishedAfter = d }

// PlanKeepAlive treats the connection like one that was dialed to another host.
func (c *Conn) PlanKeepAlive() { c.planKeepAlive() }

// WithSocket calls f with the connection's descriptor, on Linux.
func (c *Conn) WithSocket(f func(fd int)) { c.askKernel(f) }

// Listed is Open with the virtual connections that have had to wait.
func (l *Loop) Listed() int { return l.listed() }

// Enlist does what the first wait of a virtual connection does.
func (c *Conn) Enlist() { c.loop.enlist(c) }
