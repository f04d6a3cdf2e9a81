package program

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

// Reserved ports are below the range from which the system chooses ports itself.
const firstPort, ports = 10_000, 10_000

// Reserve returns a loopback address on which nothing listens. No other caller, in any process,
// gets its port until release is called. The lock is a UDP socket on the port 10,000 above it.
func Reserve() (address netip.AddrPort, release func(), err error) {
	for range 100 {
		port := firstPort + rand.IntN(ports)
		var lock, probe int
		if lock, err = bind(syscall.SOCK_DGRAM, port+ports); err != nil {
			continue
		}
		release = func() { _ = syscall.Close(lock) }
		if probe, err = bind(syscall.SOCK_STREAM, port); err != nil {
			release()
			continue
		}
		_ = syscall.Close(probe)
		return netip.AddrPortFrom(netip.AddrFrom4(loopback()), uint16(port)), release, nil
	}
	return address, nil, fmt.Errorf("reserve a port: %w", err)
}

// Address returns an address that is reserved until the process exits.
func Address() (string, error) {
	address, _, err := Reserve()
	return address.String(), err
}

// Addresses sets each of the variables to an Address.
func Addresses(variables ...*string) (err error) {
	for _, address := range variables {
		if *address, err = Address(); err != nil {
			return err
		}
	}
	return nil
}

// FreeAddress returns an address that is reserved until the test ends.
func FreeAddress(t testing.TB) string {
	t.Helper()
	address, release, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return address.String()
}

// StopListening closes a listener, so that its address refuses connections at once and is free for another one.
// Close alone does neither for certain: a child process of a parallel test holds a copy of the socket between its
// fork and its exec. To kill a server, call this before the server's own Close.
func StopListening(ln net.Listener) {
	if socket, ok := ln.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) }) // only Linux supports this
		}
	}
	_ = ln.Close()
}

// bind returns a socket that is bound to a loopback port. A TCP socket does not listen and allows
// reuse: a child process that is being started holds a copy of it, which must not block the port.
func bind(kind, port int) (fd int, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if fd, err = syscall.Socket(syscall.AF_INET, kind, 0); err != nil {
		return -1, err
	}
	syscall.CloseOnExec(fd)
	if kind == syscall.SOCK_STREAM {
		_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	}
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: loopback(), Port: port}); err != nil {
		_ = syscall.Close(fd)
		return -1, err
	}
	return fd, nil
}

func loopback() [4]byte { return [4]byte{127, 0, 0, 1} }
