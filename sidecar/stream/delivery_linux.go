//go:build !portable

package stream

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// KnowsDelivery tells whether this system reports what a peer has acknowledged.
const KnowsDelivery = true

// DeliveryOf asks the kernel about what was written to a connection.
func DeliveryOf(nc net.Conn) Delivery { return min(socketDelivery(nc), Undeliverable) }

func socketDelivery(nc net.Conn) (d Delivery) {
	sc, ok := innermost(nc).(syscall.Conn)
	if !ok {
		return Delivered
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return Delivered
	}
	_ = raw.Control(func(fd uintptr) { d = deliveryOf(int(fd)) })
	return d
}

func deliveryOf(fd int) Delivery {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	switch {
	case err != nil, info.Unacked == 0 && info.Notsent_bytes == 0:
		return Delivered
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
