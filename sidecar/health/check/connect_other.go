//go:build !linux || portable

package check

import (
	"context"
	"net"

	"outrider/sidecar/netaddr"
)

// socket is an attempt to connect.
type socket struct {
	addr    netaddr.Addr
	made    net.Conn
	attempt int // index in the race
}

// open starts to connect. It reports whether that has succeeded already.
func open(addr netaddr.Addr, _ bool) (s *socket, connected bool, err error) {
	return &socket{addr: addr}, false, nil
}

// await waits until the socket is connected.
func (s *socket) await(ctx context.Context) (err error) {
	dialer := net.Dialer{KeepAlive: -1}
	to := s.addr.Net()
	s.made, err = dialer.DialContext(ctx, to.Network(), to.String())
	return err
}

// conn returns the connection, which replaces the socket.
func (s *socket) conn() (net.Conn, error) { return s.made, nil }

func (s *socket) close() { _ = s.made.Close() }
