package app

import (
	"context"
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// listenOnSharedPort opens a listener whose port the sidecar uses both on all addresses and on a
// single one. Linux allows that only with SO_REUSEPORT, and gives a connection to the more specific one.
func listenOnSharedPort(address string) (net.Listener, error) {
	shared := net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		var set error
		err := conn.Control(func(fd uintptr) { set = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		return errors.Join(err, set)
	}}
	return shared.Listen(context.Background(), "tcp", address)
}
