package check

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"outrider/sidecar/netaddr"
)

// fullBacklog returns the address of a listener whose accept queue is full: the kernel drops
// further SYN packets.
func fullBacklog(t *testing.T) netaddr.Addr {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Close(fd) })
	if err := errors.Join(syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), syscall.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	sa, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	addr := netaddr.TCP(netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(sa.(*syscall.SockaddrInet4).Port)))
	for range 100 {
		conn, err := net.DialTimeout("tcp", addr.String(), time.Second) // a pause of the machine is shorter
		if err != nil {
			return addr
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	t.Fatal("the backlog is never full")
	return addr
}

func TestAnAttemptThatHangsDoesNotHoldUpTheNext(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	reachable := netaddr.TCP(netip.MustParseAddrPort(ln.Addr().String()))
	c, err := Dialer{Other: reachable}.dial(ctx, fullBacklog(t), 4*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if c.RemoteAddr().String() != reachable.String() {
		t.Errorf("connected to %v", c.RemoteAddr())
	}
}
