//go:build !portable

package stream

import (
	"net"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// pendingConn is a connection that was in the accept queue when its listener was closed.
type pendingConn struct {
	fd   int
	from netip.AddrPort
}

// acceptPending accepts the connections in the accept queue and then shuts the listening
// socket down, also for other descriptors of it. Closing the socket alone would reset
// those connections and lose their requests. Nothing may happen between the last accept
// and the shutdown.
func acceptPending(raw syscall.RawConn) (arrived []pendingConn) {
	_ = raw.Control(func(fd uintptr) {
		arrived = acceptAll(arrived, int(fd))
		_ = unix.Shutdown(int(fd), unix.SHUT_RDWR)
		arrived = acceptAll(arrived, int(fd)) // a Unix socket keeps those that came in between
	})
	return arrived
}

// acceptAll appends the connections in the accept queue.
func acceptAll(arrived []pendingConn, fd int) []pendingConn {
	for {
		conn, from, errno := acceptFD(fd)
		switch errno {
		case 0:
			arrived = append(arrived, pendingConn{conn, from})
		case syscall.EINTR, syscall.ECONNABORTED:
		default:
			return arrived
		}
	}
}

// acceptPendingNet is acceptPending for connections that are used as a net.Conn.
func acceptPendingNet(ln net.Listener) (arrived []net.Conn) {
	socket, ok := ln.(Socket)
	if _, shared := ln.(Shared); !ok || shared {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil
	}
	for _, a := range acceptPending(raw) {
		file := os.NewFile(uintptr(a.fd), "")
		if nc, err := net.FileConn(file); err == nil {
			arrived = append(arrived, nc)
		}
		_ = file.Close()
	}
	return arrived
}
