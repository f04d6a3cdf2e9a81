package process

import (
	"errors"
	"io"
	"net"
	"syscall"
)

// lock binds an abstract socket (unix(7)), which belongs to the network namespace as ports do, and
// needs no writable folder. It returns nil if that fails.
func lock(name string) (held io.Closer, taken bool) {
	socket, err := net.ListenPacket("unixgram", "@"+name)
	return socket, errors.Is(err, syscall.EADDRINUSE)
}
