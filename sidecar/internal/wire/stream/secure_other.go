//go:build !linux || portable

package stream

import (
	"crypto/tls"
	"net"
)

func (*Loop) newWire(nc net.Conn, _ *lateTicket) net.Conn { return nc }

func (t *netConn) moveToPoller(*tls.Conn) *Conn { return &t.Conn }

func (*Conn) polledTLS() *tls.Conn { return nil }

func untrack(nc net.Conn) net.Conn { return nc }
