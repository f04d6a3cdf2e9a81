// Package fullqueue fills the accept queue of a listener, so that the kernel drops further SYN packets, as
// it does for a host that has vanished.
package fullqueue

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Listen returns a loopback listener that completes no connection until its Accept is called. The address may have
// the port 0. The listener is closed when the test ends.
func Listen(t testing.TB, address string) *net.TCPListener {
	t.Helper()
	ln, err := net.Listen("tcp4", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	listener := ln.(*net.TCPListener)
	raw, _ := listener.SyscallConn() // fails only for a nil listener
	if failed := raw.Control(func(fd uintptr) { err = fill(t, int(fd)) }); failed != nil || err != nil {
		t.Fatalf("fill the accept queue of %s: %v", ln.Addr(), errors.Join(failed, err))
	}
	return listener
}

const (
	// handshake is the time in milliseconds after which a SYN counts as dropped.
	handshake = 100
	// forever is the limit of a wait that has none.
	forever = -1
)

// fill connects until an attempt gets no answer. That would prove nothing with net.DialTimeout, whose time may
// pass before it has sent its SYN. On Linux, the first connection fills the queue, however slow the machine is.
func fill(t testing.TB, listener int) error {
	address, err := unix.Getsockname(listener)
	if err := errors.Join(err, unix.Listen(listener, 0)); err != nil {
		return err
	}
	for range 1000 {
		client, err := beginToConnect(address)
		if err != nil {
			return err
		}
		if !await(listener, unix.POLLIN, forever) || !await(client, unix.POLLOUT, handshake) {
			return unix.Close(client) // or it would repeat its SYN
		}
		t.Cleanup(func() { _ = unix.Close(client) })
	}
	return errors.New("it never becomes full")
}

// beginToConnect returns a socket that has sent its SYN.
func beginToConnect(address unix.Sockaddr) (fd int, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0); err != nil {
		return -1, err
	}
	unix.CloseOnExec(fd)
	if err = unix.SetNonblock(fd, true); err == nil {
		err = unix.Connect(fd, address)
	}
	if err != nil && !errors.Is(err, unix.EINPROGRESS) {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

// await reports whether a socket gets an event within the limit, in milliseconds.
func await(fd int, event int16, limit int) bool {
	for {
		if n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: event}}, limit); !errors.Is(err, unix.EINTR) {
			return n > 0
		}
	}
}
