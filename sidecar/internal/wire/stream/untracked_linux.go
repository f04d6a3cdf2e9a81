//go:build !portable

package stream

import (
	"io"
	"net"
	"os"
	"syscall"
)

// untracked is a socket below TLS that moves small messages with raw system calls, which leave the
// runtime's monitor thread asleep. Bulk data takes the usual calls: it may never wait, so that thread
// has to preempt it. One Read and one Write may run at a time, as crypto/tls ensures.
type untracked struct {
	net.Conn
	raw     syscall.RawConn
	in, out rawCall
	behind  bool // the last Read has filled its buffer
}

// maxUntrackedWrite is the length above which a write counts as bulk data.
const maxUntrackedWrite = 4 << 10

// rawCall holds the argument and results of a call, because a new closure for each would allocate.
type rawCall struct {
	run   func(fd uintptr) (done bool)
	bytes []byte
	n     int
	errno syscall.Errno
}

// untrack returns nc unchanged if it is no TCP socket.
func untrack(nc net.Conn) net.Conn {
	socket, ok := nc.(*net.TCPConn)
	if !ok {
		return nc
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nc
	}
	u := &untracked{Conn: nc, raw: raw}
	u.in.run, u.out.run = u.in.calling(readFD), u.out.calling(writeFD)
	return u
}

func (c *rawCall) calling(transfer func(int, []byte) (int, syscall.Errno)) func(uintptr) bool {
	return func(fd uintptr) bool {
		for c.errno = syscall.EINTR; c.errno == syscall.EINTR; {
			c.n, c.errno = transfer(int(fd), c.bytes)
		}
		return c.errno != syscall.EAGAIN
	}
}

// NetConn returns the underlying connection.
func (u *untracked) NetConn() net.Conn { return u.Conn }

func (u *untracked) Read(p []byte) (n int, err error) {
	if u.behind || len(p) == 0 {
		n, err = u.Conn.Read(p)
	} else if n, err = u.transfer("read", u.raw.Read, &u.in, p); n == 0 && err == nil {
		err = io.EOF
	}
	u.behind = n == len(p)
	return n, err
}

func (u *untracked) Write(p []byte) (int, error) {
	if len(p) > maxUntrackedWrite {
		return u.Conn.Write(p)
	}
	n, err := u.transfer("write", u.raw.Write, &u.out, p)
	if err != nil || n == len(p) {
		return n, err
	}
	rest, err := u.Conn.Write(p[n:])
	return n + rest, err
}

// transfer waits until the call succeeds or fails, and returns the errors that a net.Conn would.
func (u *untracked) transfer(op string, await func(func(uintptr) bool) error, c *rawCall, p []byte) (int, error) {
	c.bytes = p
	err := await(c.run)
	c.bytes = nil
	if failed, ok := err.(*net.OpError); ok { //nolint:errorlint // never wrapped
		failed.Op = op
	}
	switch {
	case err != nil:
		return 0, err
	case c.errno != 0:
		local := u.LocalAddr()
		return 0, &net.OpError{Op: op, Net: local.Network(), Source: local, Addr: u.RemoteAddr(), Err: os.NewSyscallError(op, c.errno)}
	}
	return c.n, nil
}
