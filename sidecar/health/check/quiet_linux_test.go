//go:build !portable

package check

import (
	"context"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"outrider/integration/testkit/poll"
	"outrider/integration/testkit/program"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/netaddr"
)

// idleListener returns a listener whose connections stay in its queue until the test accepts them.
func idleListener(t *testing.T) (net.Listener, netaddr.Addr) {
	t.Helper()
	ln, err := net.Listen("tcp", program.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	_ = ln.(*net.TCPListener).SetDeadline(time.Now().Add(poll.Timeout))
	return ln, netaddr.TCP(netip.MustParseAddrPort(ln.Addr().String()))
}

func acceptNext(t *testing.T, ln net.Listener) net.Conn {
	t.Helper()
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestAQuietCheckLeavesNothingToAccept(t *testing.T) {
	t.Parallel()
	ln, addr := idleListener(t)
	const checks = 20
	for range checks {
		if err := (TCP{Quiet: true}).Check(t.Context(), addr); err != nil {
			t.Fatal(err)
		}
	}
	last, err := net.Dial("tcp", addr.String())
	if err != nil {
		t.Fatal(err)
	}
	defer last.Close()
	for seen := 0; acceptNext(t, ln).RemoteAddr().String() != last.LocalAddr().String(); seen++ {
		if seen > checks/4 { // a busy machine may delay a few
			t.Fatal("the server has to accept the checks")
		}
	}
}

func TestADelayedQuietCheckEndsWithoutAReset(t *testing.T) {
	t.Parallel()
	ln, addr := idleListener(t)
	s, _, err := open(addr, true)
	if err != nil {
		t.Fatal(err)
	}
	conn := acceptNext(t, ln) // once the kernel has sent the ACK by itself
	s.close()
	if _, err := io.ReadAll(conn); err != nil {
		t.Error(err)
	}
}

func TestOtherTCPChecksFinishTheHandshake(t *testing.T) {
	t.Parallel()
	ln, addr := idleListener(t)
	for want, c := range map[string]TCP{"": {}, "PING": {Quiet: true, Send: "PING"}, "PROXY": {Quiet: true, Preface: "PROXY"}} {
		rest, err := c.Begin(addr, poll.Timeout)
		if rest != nil {
			err = rest.Check(t.Context(), addr)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(acceptNext(t, ln)); string(got) != want || err != nil {
			t.Errorf("the server got %q (%v), want %q", got, err, want)
		}
	}
}

func TestAQuietCheckFailsOnAClosedOrFullPort(t *testing.T) {
	t.Parallel()
	c, closed, full := TCP{Quiet: true}, netaddr.TCP(netip.MustParseAddrPort(program.FreeAddress(t))), fullBacklog(t)
	if err := c.Check(t.Context(), closed); !cause.Refused(err) {
		t.Errorf("closed: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := c.Check(ctx, full); !cause.Timeout(err) {
		t.Errorf("full: %v", err)
	}
}
