//go:build !linux || portable

package stream

import (
	"net"

	"outrider/sidecar/netaddr"
)

// poller exists on Linux only.
type poller struct{}

func newPoller(*Loop) *poller { return nil }

func (*poller) run() {}

func (*poller) deliverPending() {}

func (*poller) close() {}

func (*poller) dial(netaddr.Addr) (*Conn, error) { return nil, net.ErrClosed }

func (*poller) awaitConnected(*Conn, int64, *Conn) error { return net.ErrClosed }

func (*poller) listen(Socket, bool) (Listener, error) { return nil, net.ErrClosed }

// pipes exist on Linux only.
type pipes struct{}

func (*pipes) close() {}

// LendPipe returns nil: on this system bytes pass through user space.
func (*Loop) LendPipe(_, _ *Conn) *Pipe { return nil }

// Pipe exists on Linux only.
type Pipe struct{}

// Release does nothing.
func (*Pipe) Release() {}

// FillPipe is never called without a pipe.
func (*Conn) FillPipe(*Pipe, int64, *Conn) (int, error) { return 0, net.ErrClosed }

// WritePipe is never called without a pipe.
func (*Conn) WritePipe(*Pipe) error { return net.ErrClosed }
