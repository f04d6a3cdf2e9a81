//go:build !portable

package proxy

import (
	"math"
	"net"

	"golang.org/x/sys/unix"
)

// refuseNew makes a TCP socket refuse new connections, but complete the handshakes that have begun, which closing it
// would reset. It binds the socket to an interface that does not exist, which needs no privilege since Linux 5.7, and
// reports whether that worked. A stream.Shared socket stays as it is, for the next process.
func refuseNew(ln net.Listener) (refuses bool) {
	tcp, ok := ln.(*net.TCPListener)
	if !ok {
		return false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) {
		refuses = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, math.MaxInt32) == nil
	})
	return refuses
}
