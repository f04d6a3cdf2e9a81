//go:build !portable

package stream

import (
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// resetIfVanished breaks a connection whose peer has left bytes unacknowledged, and has been silent for limit.
// It returns the time before which that cannot happen next.
func resetIfVanished(fd int, limit time.Duration) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return limit
	}
	if silence := time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond; silence < limit {
		return limit - silence
	}
	// The silence includes idle time. The timeout doubles with each retransmission, so it tells the age of the bytes.
	overdue := info.Retransmits > 1 && time.Duration(info.Rto)*time.Microsecond >= limit/2
	if overdue || info.Probes > maxWindowProbes {
		disconnect(fd)
	}
	return min(limit, keepAliveInterval)
}

// disconnect makes all reads and writes of a socket fail as after a reset. The descriptor stays with its owner.
func disconnect(fd int) {
	nowhere := unix.RawSockaddr{Family: unix.AF_UNSPEC}
	_, _, _ = syscall.Syscall(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&nowhere)), unsafe.Sizeof(nowhere))
}
