//go:build !unix

package stream

import "net"

// peek does nothing, since this system cannot be asked: a write will show whether a
// connection is open.
type peek struct{}

func (*peek) prepare(net.Conn) {}

func (*peek) noInput() bool { return true }

func (*peek) hungUp(net.Conn) bool { return false }

func hasFailed(net.Conn) bool { return false }

func unreadOf(net.Conn) (int, bool) { return 0, false }
