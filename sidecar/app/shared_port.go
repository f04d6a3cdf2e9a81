package app

import (
	"context"
	"net"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// listenBeside opens a listener on a port that the sidecar uses twice: during a reload that replaces the old sockets,
// as from 127.0.0.1:6188 to :6188, or for good if staysShared. Linux allows that only if all of them have
// SO_REUSEPORT at that moment, and gives a connection to the socket with the more specific address.
func listenBeside(old []*net.TCPListener, address string, staysShared bool) (net.Listener, error) {
	for _, socket := range old {
		defer setReusePort(socket, setReusePort(socket, true))
	}
	shared := net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		return conn.Control(func(fd uintptr) { swapReusePort(fd, true) })
	}}
	ln, err := shared.Listen(context.Background(), "tcp", address)
	if socket, ok := ln.(*net.TCPListener); ok {
		setReusePort(socket, staysShared)
	}
	return ln, err
}

// setReusePort is swapReusePort for a listener.
func setReusePort(socket *net.TCPListener, on bool) (was bool) {
	if conn, err := socket.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { was = swapReusePort(fd, on) }) // it fails only for a closed socket
	}
	return was
}

// swapReusePort sets SO_REUSEPORT, and returns its earlier value. If the system refuses that, the port is reported as in use.
func swapReusePort(fd uintptr, on bool) (was bool) {
	value := 0
	if on {
		value = 1
	}
	before, _ := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT)
	_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, value)
	return before != 0
}

// onPortOf returns the sockets that have the port of an address, except inherited ones, which outlive their listener.
func onPortOf(address string, sockets []net.Listener) []*net.TCPListener {
	_, port, _ := net.SplitHostPort(address)
	var same []*net.TCPListener
	for _, ln := range sockets {
		socket, isOwn := ln.(*net.TCPListener)
		if at, isTCP := ln.Addr().(*net.TCPAddr); isOwn && isTCP && strconv.Itoa(at.Port) == port {
			same = append(same, socket)
		}
	}
	return same
}
