package app

import (
	"net"
	"slices"
)

// filter returns the listeners that keep selects by their configured address and their socket.
func (e *listeners) filter(keep func(address string, socket net.Listener) bool) *listeners {
	return &listeners{
		requests: slices.DeleteFunc(slices.Clone(e.requests), func(l *listener) bool { return !keep(l.Address, l.net) }),
		admin:    slices.DeleteFunc(slices.Clone(e.admin), func(d *adminListener) bool { return !keep(d.address, d.net) }),
	}
}

// notOpen returns the listeners that have no socket.
func (e *listeners) notOpen() *listeners {
	return e.filter(func(_ string, socket net.Listener) bool { return socket == nil })
}

// without returns the listeners whose sockets others do not have.
func (e *listeners) without(others *listeners) *listeners {
	theirs := others.sockets()
	return e.filter(func(_ string, socket net.Listener) bool { return !slices.Contains(theirs, socket) })
}

// onPortsOf returns the listeners that have a TCP port in common with others.
func (e *listeners) onPortsOf(others *listeners) *listeners {
	return e.filter(func(address string, _ net.Listener) bool { return others.hasPortOf(address) })
}

// offPortsOf returns the listeners that onPortsOf leaves out.
func (e *listeners) offPortsOf(others *listeners) *listeners {
	return e.filter(func(address string, _ net.Listener) bool { return !others.hasPortOf(address) })
}

func (e *listeners) hasPortOf(address string) bool {
	_, port, err := net.SplitHostPort(address)
	same := e.filter(func(other string, _ net.Listener) bool {
		_, otherPort, _ := net.SplitHostPort(other)
		return otherPort == port
	})
	return err == nil && len(same.requests)+len(same.admin) > 0
}
