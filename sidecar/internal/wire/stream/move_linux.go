//go:build !portable

package stream

import (
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// ForHandshake returns a cleartext connection in the form that Handshake needs, with the bytes that were
// not used. The result replaces c, except after an error.
func (c *Conn) ForHandshake() (*Conn, error) {
	t, inPoller := c.transport.(*polled)
	if !inPoller {
		return c, nil
	}
	fd, err := unix.FcntlInt(uintptr(t.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	file := os.NewFile(uintptr(fd), "")
	defer file.Close()
	nc, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	_ = unix.EpollCtl(c.loop.poller.fd, unix.EPOLL_CTL_DEL, t.fd, nil) // closing does not do that while a duplicate is open
	moved := c.loop.AdoptNet(nc)
	moved.buf, moved.r, moved.w, c.buf = c.buf, c.r, c.w, nil
	c.Close()
	return moved, nil
}

// moveSocket moves a new TCP connection to the poller. It returns nil, and leaves nc open, if that is not
// possible.
func (l *Loop) moveSocket(nc net.Conn) *Conn {
	socket, isTCP := nc.(*net.TCPConn)
	if !isTCP || l.poller == nil {
		return nil
	}
	fd, ok := duplicate(socket)
	if !ok {
		return nil
	}
	c, err := l.poller.adopt(fd, addrPort(nc.RemoteAddr()))
	if err != nil {
		return nil
	}
	_ = nc.Close() // the duplicate stays open
	return c
}

// duplicate returns another descriptor for a socket.
func duplicate(socket syscall.Conn) (fd int, ok bool) {
	raw, err := socket.SyscallConn()
	if err == nil {
		_ = raw.Control(func(old uintptr) {
			fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0)
			ok = err == nil
		})
	}
	return fd, ok
}
