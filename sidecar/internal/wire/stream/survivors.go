package stream

import (
	"net/netip"
	"slices"
)

// Survivors notes the connections that are open to these addresses. The function that it returns reports whether
// one of them is still open. Survivors visits all connections, so it is not for the request path.
//
// A paused download counts, although its unread input may hide that the peer is gone. Otherwise one visitor could fill
// a healthy server with such connections, and make it look dead.
func (l *Loop) Survivors(to ...netip.AddrPort) (remain func() bool) {
	open := slices.DeleteFunc(l.socketsTo(to), (*Conn).hasEndedUnseen)
	return func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return slices.ContainsFunc(open, func(c *Conn) bool { return c.slot >= 0 })
	}
}

func (l *Loop) socketsTo(to []netip.AddrPort) (open []*Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		if _, virtual := c.transport.(*Virtual); !virtual && c.Remote().IsValid() && slices.Contains(to, c.Remote()) {
			open = append(open, c)
		}
	}
	return open
}

// hasEndedUnseen reports whether the peer has closed a net.Conn on which no read waits, such as a parked one. Only the
// kernel knows that. Any goroutine may call it.
func (c *Conn) hasEndedUnseen() bool {
	t, isNet := c.transport.(*netConn)
	return isNet && c.readBy.Load() == 0 && c.owner.Load() == ownerTask && new(peek).hungUp(t.raw)
}
