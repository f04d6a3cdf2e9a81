package stream

import "time"

// EndIdleIf closes the client connections that wait for input and for which ends reports true, given
// their handler and the time since their last request. Unlike EndIdle, it asks right before it closes
// each one, and holds no lock meanwhile.
func (l *Loop) EndIdleIf(ends func(h Handler, idle time.Duration) bool) {
	type served struct {
		*Conn
		by Handler
	}
	var all []served
	l.mu.Lock()
	for _, c := range l.conns {
		if c.handler != nil {
			all = append(all, served{c, c.handler})
		}
	}
	l.mu.Unlock()
	for _, c := range all {
		if c.owner.Load() != ownerIdle {
			continue
		}
		if since := c.idleSince.Load(); since != inUse && ends(c.by, l.Now()-time.Duration(since)*time.Millisecond) {
			c.transport.evict()
		}
	}
}
