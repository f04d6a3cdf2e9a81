package stream

import (
	"net"
	"time"
)

// The first probe comes well before the 4 minutes after which some NAT gateways forget a silent
// connection. A peer that has vanished is noticed after 2 minutes.
const (
	keepAliveIdle     = time.Minute
	keepAliveInterval = 15 * time.Second
	keepAliveProbes   = 4
)

// KeepAlive turns on TCP keepalive. On Linux, a peer that vanishes with bytes in flight is noticed about as
// soon. It does nothing for a connection that is not TCP.
func (c *Conn) KeepAlive() {
	t, isNet := c.transport.(*netConn)
	if !isNet {
		c.keepAlivePolled()
		return
	}
	if tcp, ok := t.raw.(*net.TCPConn); ok {
		// It fails only for a connection that is broken, which the next read reports.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveProbes})
		c.watchPeer()
	}
}
