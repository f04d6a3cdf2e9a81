//go:build !portable

package stream

import (
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The system calls below do not block: the descriptors are non-blocking, and epoll is
// called with a timeout of zero. So they can do without the runtime's bookkeeping for
// blocking calls, which costs more than the calls: it would keep the runtime's monitor
// thread awake, which then runs every 20 us.

func readFD(fd int, p []byte) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	raceWrote(p[:n])
	return int(n), 0
}

func writeFD(fd int, p []byte) (int, syscall.Errno) {
	raceRead(p)
	n, _, errno := syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_NOSIGNAL, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}

// maxSplice is the most bytes that one call may move; a pipe takes fewer.
const maxSplice = 1 << 20

// spliceFD moves bytes between a connection and a pipe.
func spliceFD(from, to int, limit int64) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_SPLICE, uintptr(from), 0, uintptr(to), 0,
		uintptr(min(limit, maxSplice)), unix.SPLICE_F_MOVE|unix.SPLICE_F_NONBLOCK)
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}

// peekFD returns 0 if there is input or an end to read, and EAGAIN if there is not.
func peekFD(fd int) syscall.Errno {
	var one [1]byte
	_, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&one[0])), 1,
		unix.MSG_PEEK|unix.MSG_DONTWAIT, 0, 0)
	return errno
}

// hungUpFD reports whether the peer has closed or reset the connection.
func hungUpFD(fd int) bool {
	var now unix.Timespec
	asked := unix.PollFd{Fd: int32(fd), Events: pollHangUp}
	n, _, errno := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&asked)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	return errno == 0 && n > 0
}

// pendingEvents returns the number of events that it has stored, without waiting. It uses epoll_pwait,
// because arm64 has no epoll_wait.
func pendingEvents(fd int, events []unix.EpollEvent) int {
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(events))), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// epollAdd registers a descriptor.
func epollAdd(epoll, fd int, event *unix.EpollEvent) syscall.Errno {
	_, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_CTL, uintptr(epoll), unix.EPOLL_CTL_ADD, uintptr(fd), uintptr(unsafe.Pointer(event)), 0, 0)
	return errno
}

// acceptFD accepts a connection and returns its peer's address.
func acceptFD(listening int) (fd int, from netip.AddrPort, errno syscall.Errno) {
	var sa sockaddr
	length := uint32(unsafe.Sizeof(sa))
	n, _, errno := syscall.RawSyscall6(unix.SYS_ACCEPT4, uintptr(listening), uintptr(unsafe.Pointer(&sa)), uintptr(unsafe.Pointer(&length)),
		unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
	if errno != 0 {
		return 0, netip.AddrPort{}, errno
	}
	return int(n), sa.addrPort(), 0
}

// hasPending reports whether there is a connection to accept. This is much cheaper than an
// accept that finds none, because accept allocates a socket first.
func hasPending(listening int) bool {
	var now unix.Timespec
	ask := unix.PollFd{Fd: int32(listening), Events: unix.POLLIN}
	n, _, _ := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&ask)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	return n == 1
}

// closeFD closes a connection. The kernel still delivers what was sent.
func closeFD(fd int) { _, _, _ = syscall.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0) }

// socketFD returns a socket with the default protocol of its family, which is TCP for IP.
func socketFD(family uint16) (int, syscall.Errno) {
	fd, _, errno := syscall.RawSyscall(unix.SYS_SOCKET, uintptr(family), unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(fd), 0
}

// connectFD starts to connect; the usual result is EINPROGRESS.
func connectFD(fd int, to *sockaddr, length uintptr) syscall.Errno {
	_, _, errno := syscall.RawSyscall(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(to)), length)
	return errno
}

// setNoDelay disables Nagle's algorithm, so that small messages are sent at once.
func setNoDelay(fd int) syscall.Errno {
	on := int32(1)
	_, _, errno := syscall.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(fd), unix.IPPROTO_TCP, unix.TCP_NODELAY, uintptr(unsafe.Pointer(&on)), unsafe.Sizeof(on), 0)
	return errno
}

// socketError returns the result of a connect, or the pending error of a connection.
func socketError(fd int) syscall.Errno {
	var code int32
	length := uint32(unsafe.Sizeof(code))
	_, _, errno := syscall.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_ERROR, uintptr(unsafe.Pointer(&code)), uintptr(unsafe.Pointer(&length)), 0)
	if errno != 0 {
		return errno
	}
	return syscall.Errno(code)
}

// localAddr returns the local address of a connection, or the zero value if it is unknown.
func localAddr(fd int) netip.AddrPort {
	var sa sockaddr
	length := uint32(unsafe.Sizeof(sa))
	_, _, errno := syscall.RawSyscall(unix.SYS_GETSOCKNAME, uintptr(fd), uintptr(unsafe.Pointer(&sa)), uintptr(unsafe.Pointer(&length)))
	if errno != 0 {
		return netip.AddrPort{}
	}
	return sa.addrPort()
}

// yieldThread lets another thread have the core.
func yieldThread() { _, _, _ = syscall.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) }
