package memnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// Window is the number of bytes that can be written before the other end has to read.
const Window = 256 << 10

// Conn is one end of a connection. It ends as a TCP connection does on Linux: closing it
// with unread input resets it, and so does a write to an end that is closed.
type Conn struct {
	local, remote netip.AddrPort
	peer          *Conn

	changed         *sync.Cond // shared with peer; its lock guards the fields below of both
	input           bytes.Buffer
	finished        bool // this end has sent its FIN
	closed          bool
	reset           bool // by the other end
	abortive        bool // Close resets
	readBy, writeBy deadline
}

func newPair(from, to netip.AddrPort) (client, server *Conn) {
	changed := sync.NewCond(new(sync.Mutex))
	client = &Conn{local: from, remote: to, changed: changed}
	server = &Conn{local: to, remote: from, changed: changed, peer: client}
	client.peer = server
	return client, server
}

// Read implements net.Conn. Input that arrived before a reset can still be read.
func (c *Conn) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.unlockAndWake()
	for {
		switch {
		case c.closed:
			return 0, opError("read", c.remote, net.ErrClosed)
		case c.readBy.expired():
			return 0, opError("read", c.remote, os.ErrDeadlineExceeded)
		case c.input.Len() > 0 || len(p) == 0:
			return c.input.Read(p)
		case c.peer.finished:
			return 0, io.EOF
		case c.reset:
			return 0, opError("read", c.remote, os.NewSyscallError("read", syscall.ECONNRESET))
		}
		c.changed.Wait()
	}
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (n int, err error) {
	c.changed.L.Lock()
	defer c.unlockAndWake()
	for {
		switch {
		case c.closed:
			return n, opError("write", c.remote, net.ErrClosed)
		case c.writeBy.expired():
			return n, opError("write", c.remote, os.ErrDeadlineExceeded)
		case c.finished || c.reset:
			return n, opError("write", c.remote, os.NewSyscallError("write", syscall.EPIPE))
		case c.peer.closed:
			c.reset = true
			return len(p), nil
		}
		fits := min(len(p)-n, Window-c.peer.input.Len())
		c.peer.input.Write(p[n : n+fits])
		if n += fits; n == len(p) {
			return n, nil
		}
		if fits > 0 {
			c.changed.Broadcast()
		}
		c.changed.Wait()
	}
}

// CloseWrite ends the sending side.
func (c *Conn) CloseWrite() error {
	return c.change("close", func() { c.finished = !c.reset })
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	return c.change("close", func() {
		c.closed = true
		c.readBy.stop()
		c.writeBy.stop()
		if c.abortive || c.input.Len() > 0 {
			c.peer.reset = true
		} else {
			c.finished = true
		}
	})
}

// SetLinger with 0 makes Close reset the connection, as it does for a net.TCPConn.
func (c *Conn) SetLinger(seconds int) error {
	return c.change("set", func() { c.abortive = seconds == 0 })
}

// Reset closes the connection with a reset.
func (c *Conn) Reset() {
	_ = c.SetLinger(0) // both fail only if the connection is closed already
	_ = c.Close()
}

// HasInput reports whether Read would return at once, as POLLIN does for a socket.
func (c *Conn) HasInput() bool {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	return c.closed || c.reset || c.peer.finished || c.input.Len() > 0
}

// HungUp reports whether the peer sends no more, also behind unread input, as POLLRDHUP does for a socket.
func (c *Conn) HungUp() bool {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	return c.closed || c.reset || c.peer.finished
}

// Failed reports whether nothing can be sent or will arrive any more, as POLLERR and POLLHUP
// do for a socket.
func (c *Conn) Failed() bool {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	return c.closed || c.reset || c.finished && c.peer.finished
}

// LocalAddr returns a *net.TCPAddr.
func (c *Conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr returns a *net.TCPAddr.
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	return c.change("set", func() {
		c.readBy.set(t, c.wake)
		c.writeBy.set(t, c.wake)
	})
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	return c.change("set", func() { c.readBy.set(t, c.wake) })
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	return c.change("set", func() { c.writeBy.set(t, c.wake) })
}

// change applies a change to a connection that is open.
func (c *Conn) change(op string, apply func()) error {
	c.changed.L.Lock()
	defer c.unlockAndWake()
	if c.closed {
		return opError(op, c.remote, net.ErrClosed)
	}
	apply()
	return nil
}

func (c *Conn) wake() {
	c.changed.L.Lock()
	c.unlockAndWake()
}

func (c *Conn) unlockAndWake() {
	c.changed.L.Unlock()
	c.changed.Broadcast()
}

type deadline struct {
	at    time.Time // zero: none
	timer *time.Timer
}

func (d *deadline) set(at time.Time, wake func()) {
	d.stop()
	if d.at = at; at.After(time.Now()) {
		d.timer = time.AfterFunc(time.Until(at), wake)
	}
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
	}
}

func (d *deadline) expired() bool { return !d.at.IsZero() && !d.at.After(time.Now()) }
