package hostaddr

import (
	"errors"
	"net"
	"runtime"
	"syscall"
)

// ListenExclusively listens on a host:port. It fails with EADDRINUSE if an overlapping wildcard or loopback address
// is in use. Linux ensures that by itself. macOS refuses only the identical address, so that ":3000" would open
// beside a server on 127.0.0.1:3000.
func ListenExclusively(address string) (net.Listener, error) {
	if runtime.GOOS == "darwin" {
		if err := probeOverlapping(address); err != nil {
			return nil, err
		}
	}
	return net.Listen("tcp", address)
}

// probeOverlapping opens and closes each overlapping address in turn. It returns only EADDRINUSE, since a host may
// lack IPv6, or the privilege for one of them.
func probeOverlapping(address string) error {
	type socket struct{ network, host string }
	host, port, _ := net.SplitHostPort(address) // net.Listen reports an invalid one
	others := []socket{{"tcp", ""}, {"tcp4", ""}}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		others = []socket{{"tcp", "127.0.0.1"}, {"tcp", "::1"}, {"tcp4", ""}}
	}
	for _, other := range others {
		probe, err := net.Listen(other.network, net.JoinHostPort(other.host, port))
		if err == nil {
			_ = probe.Close()
		} else if errors.Is(err, syscall.EADDRINUSE) {
			return err
		}
	}
	return nil
}
