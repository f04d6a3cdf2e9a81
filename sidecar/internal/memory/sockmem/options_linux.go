package sockmem

import (
	"time"

	"golang.org/x/sys/unix"
)

// limitUnsent makes writes wait while the socket holds size bytes that it has not sent. Bytes in flight do not
// count, so a distant receiver loses no speed. 0 is the system's default.
func limitUnsent(fd, size int) { set(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, size) }

// sendBuffer returns the size that resizeSendBuffer sets. It is all that bounds the output of a Unix socket.
func sendBuffer(fd int) int {
	size, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF)
	return size
}

func resizeSendBuffer(fd, size int) { set(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, size/2) } // the kernel doubles it

// unreadByPeer returns the memory that the output of a Unix socket takes until its peer has read it.
func unreadByPeer(fd int) int {
	bytes, _ := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
	return bytes
}

func inspectReceiveBuffer(fd int) receiveBuffer {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return receiveBuffer{}
	}
	size, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
	used, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MEMINFO) // its first field
	return receiveBuffer{size: size, free: max(size-used, 0), segment: int(info.Advmss), roundTrip: time.Duration(info.Min_rtt) * time.Microsecond}
}

// resizeReceiveBuffer sets the size of the receive buffer, and turns its autotuning off.
func resizeReceiveBuffer(fd, size int) {
	set(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, size/2)       // the kernel doubles it
	set(fd, unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, size) // or the window cannot grow to that size
}

// lockReceiveBuffer only turns autotuning off; false before Linux 5.14.
func lockReceiveBuffer(fd int) bool {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BUF_LOCK, unix.SOCK_RCVBUF_LOCK) == nil
}

// unlockReceiveBuffer turns autotuning on again, which also needs Linux 5.14.
func unlockReceiveBuffer(fd int) { set(fd, unix.SOL_SOCKET, unix.SO_BUF_LOCK, 0) }

// growReceiveBuffer makes room for n bytes, and returns the buffer's size. It uses the side effect of a low-water
// mark: unlike SO_RCVBUF, that leaves autotuning on, and is not limited by net.core.rmem_max.
func growReceiveBuffer(fd, n int) int {
	set(fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT, n)
	set(fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT, 1) // also signals input that has arrived meanwhile
	size, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
	return size
}

func kernelRelease() string {
	var system unix.Utsname
	_ = unix.Uname(&system)
	return unix.ByteSliceToString(system.Release[:])
}

// set ignores errors: the connection works without the option, and a Unix socket refuses those of TCP.
func set(fd, level, option, value int) { _ = unix.SetsockoptInt(fd, level, option, value) }
