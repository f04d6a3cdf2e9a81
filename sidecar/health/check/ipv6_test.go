//go:build integration

package check

import (
	"net"
	"net/netip"
	"testing"

	"outrider/integration/testkit/program"
	"outrider/sidecar/netaddr"
)

func TestACheckReachesABackendOverIPv6IfIPv4IsRefused(t *testing.T) {
	six, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	defer six.Close()
	other := netaddr.TCP(netip.MustParseAddrPort(six.Addr().String()))
	refusing := netaddr.TCP(netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), other.AddrPort().Port()))
	var reached netaddr.Addr
	check := TCP{Dialer: Dialer{Other: other, Reached: func(a netaddr.Addr) { reached = a }}}
	if err := check.Check(t.Context(), refusing); err != nil || reached != other {
		t.Errorf("got %v, reached %v, want %v", err, reached, other)
	}
	program.StopListening(six)
	if err := check.Check(t.Context(), refusing); err == nil || err.Error() != "refused" {
		t.Errorf("got %v although nothing listens", err)
	}
}
