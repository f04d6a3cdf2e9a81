package proxy_test

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"testing"
)

// peerKeepsAlive reports whether the socket at the other end of nc has a keepalive timer.
func peerKeepsAlive(t *testing.T, nc net.Conn) bool {
	t.Helper()
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	const established, keepAliveTimer = "01", "02"
	row := fmt.Sprintf(`:%04X \w+:%04X %s \S+ %s:`, nc.RemoteAddr().(*net.TCPAddr).Port, nc.LocalAddr().(*net.TCPAddr).Port, established, keepAliveTimer)
	return regexp.MustCompile(row).Match(table)
}

func TestBothSidesOfATCPConnectionHaveKeepalive(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, greets("hi"))
	c := dialRaw(t, newSidecar(t, overTCP, to(up)).addr)
	c.expect("hi")
	for side, nc := range map[string]net.Conn{"client": c.nc, "backend": up.conn(0).nc} {
		if _, isTCP := nc.LocalAddr().(*net.TCPAddr); isTCP {
			until(t, "the sidecar probes the "+side, func() bool { return peerKeepsAlive(t, nc) })
		}
	}
}
