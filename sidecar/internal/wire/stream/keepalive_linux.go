//go:build !portable

package stream

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func (c *Conn) keepAlivePolled(probes int) {
	t, ok := c.transport.(*polled)
	if !ok || !t.peer.IsValid() {
		return
	}
	for _, option := range [...]struct {
		level, name uintptr
		value       int32
	}{
		{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, int32(keepAliveIdle / time.Second)},
		{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, int32(keepAliveInterval / time.Second)},
		{unix.IPPROTO_TCP, unix.TCP_KEEPCNT, int32(probes)},
		{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
	} {
		_, _, _ = unix.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(t.fd), option.level, option.name,
			uintptr(unsafe.Pointer(&option.value)), unsafe.Sizeof(option.value), 0)
	}
	c.watchPeer()
}
