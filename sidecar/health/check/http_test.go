package check

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/netaddr"
)

// Kubernetes provides a pod's IPv6 address without brackets.
func TestTheHostOfACheckHasAnIPv6AddressInBrackets(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]string{"fd00::7": "[fd00::7]", "[fd00::7]:80": "[fd00::7]:80", "10.1.2.3": "10.1.2.3", "shop:80": "shop:80"} {
		request, err := HTTP{Host: host}.request(netaddr.TCP(netip.MustParseAddrPort("127.0.0.1:80")))
		if err != nil {
			t.Fatal(err)
		}
		if request.Host != want {
			t.Errorf("%s: got %s, want %s", host, request.Host, want)
		}
	}
}

func TestOnlyABackendThatClosesInSilenceIsSuspectedOfAnotherProtocol(t *testing.T) {
	t.Parallel()
	conn, backend := net.Pipe()
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Unix(1, 0))
	if _, err := head(conn, nil); cause.Of(err, 0) != "timeout" {
		t.Errorf("a slow backend: %v", err)
	}
	_ = backend.Close()
	if _, err := head(conn, nil); !strings.Contains(cause.Of(err, 0), "needs php: true") {
		t.Errorf("a backend that closes the connection: %v", err)
	}
}
