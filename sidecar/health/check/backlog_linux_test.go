package check

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"outrider/integration/testkit/fullqueue"
	"outrider/sidecar/netaddr"
)

// fullBacklog returns the address of a listener whose accept queue is full: the kernel drops
// further SYN packets.
func fullBacklog(t *testing.T) netaddr.Addr {
	t.Helper()
	return netaddr.TCP(fullqueue.Listen(t, "127.0.0.1:0").Addr().(*net.TCPAddr).AddrPort())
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
