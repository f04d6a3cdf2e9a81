//go:build !portable

package stream

import (
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// KnowsDelivery tells whether this system reports what a peer has acknowledged.
const KnowsDelivery = true

func socketDelivery(nc net.Conn) (d Delivery) {
	withSocket(nc, func(fd int) { d = deliveryOf(fd) })
	return d
}

// withSocket calls f with the descriptor of nc, if it has one.
func withSocket(nc net.Conn, f func(fd int)) {
	if sc, ok := innermost(nc).(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { f(int(fd)) })
		}
	}
}

// maxWindowProbes is the number of probes of a closed window that a working peer may leave unanswered. Linux
// answers at most two a second.
const maxWindowProbes = 3

func deliveryOf(fd int) Delivery {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	switch {
	case err != nil, info.Unacked == 0 && info.Notsent_bytes == 0:
		return Delivered
	case info.Unacked == 0 && info.Probes > maxWindowProbes:
		return unreachable
	case info.Unacked == 0:
		return Queued
	case info.Retransmits == 0:
		return InDelivery
	case info.Bytes_acked <= 1: // only the SYN: a server with a full accept queue drops data until it has room
		return InDelivery
	case info.Retransmits == 1:
		return Undeliverable
	}
	return unreachable
}

func (t *polled) delivery() Delivery { return deliveryOf(t.fd) }

// SinceAcknowledgment returns the time since the peer's kernel last acknowledged anything; 0 if that is
// not known.
func (c *Conn) SinceAcknowledgment() (since time.Duration) {
	c.askKernel(func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			since = time.Duration(info.Last_ack_recv) * time.Millisecond
		}
	})
	return since
}

// Unacknowledged returns the number of written bytes that the kernel still holds; 0 if that is not known.
func (c *Conn) Unacknowledged() (n int) {
	c.askKernel(func(fd int) { n, _ = unix.IoctlGetInt(fd, unix.SIOCOUTQ) })
	return n
}

// leastUnread is the number of unread bytes from which they are a backlog. A request head that waits has fewer.
const leastUnread = 8 << 10

// backlog returns the bytes that are stuck in the kernel, on their way to the peer or from it, and for how long.
func (c *Conn) backlog() (bytes int64, stalled time.Duration) {
	c.askKernel(func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		n, since := 0, info.Last_data_sent
		if info.Notsent_bytes > 0 || info.Retransmits > 0 {
			n = c.Unacknowledged()
		}
		if unread, _ := unreadFD(fd); unread >= max(n, leastUnread) {
			n, since = unread, info.Last_data_recv
		}
		bytes, stalled = int64(n), time.Duration(since)*time.Millisecond
	})
	return bytes, stalled
}

// disconnect resets a TCP connection and discards its data, but leaves the descriptor to its owner; see connect(2).
func (c *Conn) disconnect() {
	c.askKernel(func(fd int) {
		var unspecified sockaddr
		_ = connectFD(fd, &unspecified, unsafe.Sizeof(unspecified))
	})
}

// askKernel calls ask with the descriptor of the connection, if it has one of its own.
func (c *Conn) askKernel(ask func(fd int)) {
	switch t := c.transport.(type) {
	case *polled:
		ask(t.fd)
	case *netConn:
		withSocket(t.raw, ask)
	}
}

// acknowledge makes the kernel acknowledge what has arrived now, instead of after 40 ms.
func acknowledge(nc net.Conn) {
	withSocket(nc, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) }) // a Unix socket refuses it
}
