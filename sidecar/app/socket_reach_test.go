package app

import (
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
)

func TestReachOfAnInheritedSocket(t *testing.T) {
	for want, pairs := range map[reach][]string{ // the socket, and the configured address
		asConfigured: {
			"[::]:6188 :6188", "[::]:80 :6188", "[::]:6188 0.0.0.0:6188", "0.0.0.0:80 [::]:80",
			"127.0.0.1:6188 :6188", "[::1]:80 127.0.0.1:6188", "192.0.2.1:80 192.0.2.1:80", "192.0.2.1:80 shop.test:80",
		},
		wider: {
			"[::]:80 127.0.0.1:6188", "192.0.2.1:6188 127.0.0.1:6188", "[::]:6188 192.0.2.1:6188", "[::]:6188 shop.test:6188",
			"[::]:6188 unix:/run/shop.sock", "127.0.0.1:6188 unix:/run/shop.sock",
		},
		widerThanLoopback: {"[::]:6188 127.0.0.1:6188", "0.0.0.0:6188 127.0.0.2:6188", "[::]:6188 [::1]:6188", "[::]:6188 localhost:6188"},
	} {
		for _, pair := range pairs {
			socket, configured, _ := strings.Cut(pair, " ")
			if got := compareReach(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(socket)), configured); got != want {
				t.Errorf("%s: got %d, want %d", pair, got, want)
			}
		}
	}
	if got := compareReach(&net.UnixAddr{Name: "/run/shop.sock"}, "127.0.0.1:6188"); got != asConfigured {
		t.Errorf("a Unix socket: got %d", got)
	}
}

func TestOnlyAnAddressInUseIsBlamedOnAnotherProcess(t *testing.T) {
	for errno, want := range map[syscall.Errno]string{syscall.EADDRINUSE: "stop the process", syscall.EACCES: "NET_BIND_SERVICE", syscall.EADDRNOTAVAIL: "another address"} {
		if got := new(listener).remedy(errno, "linux"); !strings.Contains(got, want) || strings.Contains(got, "stop") != (errno == syscall.EADDRINUSE) {
			t.Errorf("%v: %s", errno, got)
		}
	}
}

func TestAdviceOnALowPortFitsMacOS(t *testing.T) {
	if got := new(listener).remedy(syscall.EACCES, "darwin"); !strings.Contains(got, `":80"`) || strings.Contains(got, "systemd") {
		t.Error(got)
	}
}
