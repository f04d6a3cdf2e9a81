//go:build unix

package stream

import (
	"errors"
	"net"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// peek asks the kernel whether a connection is open and has no input. It keeps its
// closure, because a new one for each call would allocate.
type peek struct {
	raw  syscall.RawConn
	poll func(fd uintptr)
	fds  [1]unix.PollFd
	idle bool

	simulated simulated // nil for a socket
}

// simulated is a connection without a socket that can tell what poll(2) would.
type simulated interface {
	HasInput() bool
	HungUp() bool
	Failed() bool
}

func (p *peek) prepare(nc net.Conn) { p.prepareFor(nc, unix.POLLIN) }

func (p *peek) prepareFor(nc net.Conn, events int16) {
	if p.raw != nil {
		return
	}
	sc, ok := innermost(nc).(syscall.Conn)
	if !ok {
		p.simulated, _ = innermost(nc).(simulated)
		return
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return
	}
	p.raw, p.poll = raw, func(fd uintptr) {
		p.fds[0] = unix.PollFd{Fd: int32(fd), Events: events}
		n, err := pollNow(p.fds[:])
		p.idle = n == 0 && err == nil
	}
}

// pollNow is poll(2) without waiting. A signal, such as the one by which Go preempts a goroutine, can interrupt even that.
func pollNow(fds []unix.PollFd) (int, error) {
	for {
		if n, err := unix.Poll(fds, 0); !errors.Is(err, unix.EINTR) {
			return n, err
		}
	}
}

func (p *peek) noInput() bool {
	if p.raw == nil {
		return p.simulated == nil || !p.simulated.HasInput()
	}
	p.idle = false
	return p.raw.Control(p.poll) == nil && p.idle // unlike Read, Control works after a deadline
}

// hungUp reports whether the peer has closed the connection. The peek then serves no other question.
func (p *peek) hungUp(nc net.Conn) bool {
	if p.prepareFor(nc, pollHangUp); p.raw == nil {
		return p.simulated != nil && p.simulated.HungUp()
	}
	// Unlike noInput, it takes a failed poll for no event: the peer would be given up for that.
	return p.raw.Control(p.poll) != nil || p.fds[0].Revents != 0
}

// hasFailed reports whether nothing can be sent or received on a connection any more.
func hasFailed(nc net.Conn) (failed bool) {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		s, ok := nc.(simulated)
		return ok && s.Failed()
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) { failed = isShutDown(fd) })
	return failed || err != nil
}

// isShutDown reports whether both directions of a socket have ended.
func isShutDown(fd uintptr) bool {
	if runtime.GOOS == "darwin" { // its poll reports only the requested events, and POLLHUP already for a FIN
		_, err := unix.Getpeername(int(fd))
		return errors.Is(err, unix.EINVAL)
	}
	fds := []unix.PollFd{{Fd: int32(fd)}}
	n, err := pollNow(fds)
	return n > 0 && err == nil && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

// unreadOf returns the number of bytes that the kernel holds for a connection.
func unreadOf(nc net.Conn) (n int, ok bool) {
	sc, isSocket := nc.(syscall.Conn)
	if !isSocket {
		return 0, false
	}
	if raw, err := sc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n, ok = unreadFD(int(fd)) })
	}
	return n, ok
}

func unreadFD(fd int) (int, bool) {
	n, err := unix.IoctlGetInt(fd, ioctlUnread)
	return n, err == nil
}
