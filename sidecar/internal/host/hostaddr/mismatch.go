package hostaddr

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// A Mismatch explains why an app that is running refuses the sidecar's connections.
type Mismatch struct{ Cause, Remedy string }

// FindMismatch reports whether the expected port is open only on other addresses of this host. It reads
// the socket tables of Linux, so it connects to nothing, and finds nothing on other systems.
func FindMismatch(expected netip.AddrPort) (Mismatch, bool) {
	var open []netip.Addr
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		if table, err := os.Open(path); err == nil {
			open = append(open, listeningOn(table, expected.Port())...)
			_ = table.Close()
		}
	}
	return explain(expected, open, First)
}

// listeningOn returns the addresses in a socket table that listen on a port. Listening sockets come first, so
// it stops at the first connection. The procfs library would parse all of them, and a busy host has many.
func listeningOn(table io.Reader, port uint16) (open []netip.Addr) {
	const listening = "0A"
	lines := bufio.NewScanner(table)
	lines.Scan() // the heading
	for lines.Scan() {
		columns := strings.Fields(lines.Text())
		if len(columns) < 4 || columns[3] != listening {
			break
		}
		if at := parseSocket(columns[1]); at.IsValid() && at.Port() == port {
			open = append(open, at.Addr())
		}
	}
	return open
}

// parseSocket reads an address such as 0100007F:0BB8, whose 32-bit words are in the host's byte order. The
// result is invalid for any other text.
func parseSocket(text string) netip.AddrPort {
	var ip []byte
	var port uint16
	if _, err := fmt.Sscanf(text, "%x:%x", &ip, &port); err != nil || len(ip)%4 != 0 {
		return netip.AddrPort{}
	}
	for word := range slices.Chunk(ip, 4) {
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}
	address, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(address.Unmap(), port)
}

// explain compares the expected address with those on which its port is open. The function first returns the
// address that "*:port" stands for.
func explain(expected netip.AddrPort, open []netip.Addr, first func() netip.Addr) (Mismatch, bool) {
	if len(open) == 0 || slices.ContainsFunc(open, func(a netip.Addr) bool { return accepts(a, expected.Addr()) }) {
		return Mismatch{}, false
	}
	actual := netip.AddrPortFrom(open[0], expected.Port())
	setting, price := actual.String(), ""
	switch {
	case slices.Contains(open, first()):
		setting = fmt.Sprintf("*:%d", expected.Port())
	case actual.Addr().IsLoopback():
		price = " (every client then looks local to the app)"
	}
	return Mismatch{
		Cause:  fmt.Sprintf("the app listens on %s, but not on %s", actual, expected),
		Remedy: fmt.Sprintf("write app: %q%s, or let the app listen on 0.0.0.0", setting, price),
	}, true
}

// accepts reports whether a socket on an address may take the connections to the expected one. Among loopback
// addresses, localhost stands for more than one.
func accepts(open, expected netip.Addr) bool {
	if open.IsLoopback() {
		return expected.IsLoopback()
	}
	return open == expected || !open.IsGlobalUnicast()
}
