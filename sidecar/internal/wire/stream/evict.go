package stream

import "time"

// To know which connection has been idle for longest, every request would have to update
// an ordered list. Evict compares a sample instead, like the approximated LRU of Redis:
// that costs nothing per request, and the same however many connections there are.
const (
	evictSample   = 128  // idle connections to compare
	evictMaxScan  = 2048 // connections to look at while the sample has no idle one, since new ones may stand side by side
	evictAttempts = 4    // attempts if the chosen connection has become busy
)

// Evict closes the longest idle client connection of a sample to make room for a new one.
// Idle are those that wait for the next request or for the rest of one (More). Connections
// that have been idle for less than atLeast are kept. Evict reports whether it closed one.
func (l *Loop) Evict(atLeast time.Duration) bool {
	for range evictAttempts {
		c := l.longestIdle(atLeast)
		if c == nil {
			return false
		}
		if c.transport.evict() {
			return true
		}
	}
	return false
}

// longestIdle starts where the last search ended, so that over time it covers all
// connections.
func (l *Loop) longestIdle(atLeast time.Duration) *Conn {
	var longest *Conn
	since := l.alarm.Now() - millis(atLeast)
	l.mu.Lock()
	defer l.mu.Unlock()
	for looks := 0; looks < len(l.conns) && looks < evictMaxScan && (looks < evictSample || longest == nil); looks++ {
		l.evictAt = (l.evictAt + 1) % len(l.conns)
		c := l.conns[l.evictAt]
		if idle := c.idleSince.Load(); c.owner.Load() == ownerIdle && idle != inUse && idle <= since {
			longest, since = c, idle
		}
	}
	return longest
}

// EndIdle closes the client connections that wait for the next request, or for the rest of
// one, and whose handler matches. Their handlers' Gone is called. which must not block.
func (l *Loop) EndIdle(which func(Handler) bool) {
	var idle []*Conn
	l.mu.Lock()
	for _, c := range l.conns {
		if c.owner.Load() == ownerIdle && c.idleSince.Load() != inUse && c.handler != nil && which(c.handler) {
			idle = append(idle, c)
		}
	}
	l.mu.Unlock()
	for _, c := range idle {
		c.transport.evict()
	}
}

// beginIdle records the start of the idle time, unless nothing or only a part of a request has
// arrived since.
func (c *Conn) beginIdle() {
	if !c.wantsMore && !c.staysIdle && c.idleSince.Load() != inUse {
		c.idleSince.Store(c.loop.alarm.Now())
	}
	c.staysIdle = false
}
