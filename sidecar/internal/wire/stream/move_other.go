//go:build !linux || portable

package stream

import "net"

// ForHandshake returns c: every connection has the form that Handshake needs.
func (c *Conn) ForHandshake() (*Conn, error) { return c, nil }

func (*Loop) moveSocket(net.Conn) *Conn { return nil }
