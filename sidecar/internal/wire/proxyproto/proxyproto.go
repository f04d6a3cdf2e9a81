// Package proxyproto reads and writes the PROXY protocol of HAProxy (proxy-protocol.txt,
// 2020/03/05), versions 1 and 2: a header at the start of a connection in which a proxy
// names the client for whom it has opened the connection. The package opens no
// connections.
package proxyproto

import "net/netip"

// Header describes a connection.
type Header struct {
	// Source is the client's address and Destination the address to which it connected.
	// Both are the zero value if the header names neither: for the proxy's own connections
	// (LOCAL), for connections that the proxy does not describe (UNKNOWN), and for those
	// other than TCP over IP (datagrams, Unix sockets).
	Source, Destination netip.AddrPort
}

// Version is the version in which a header is written; the zero value writes none.
type Version uint8

// The versions of the protocol. V1 is a line of text, V2 is binary.
const (
	None Version = iota
	V1
	V2
)

// MaxSize is the largest header that is accepted, in bytes. Version 2 allows four times as
// much for extensions, of which real senders use some hundred bytes.
const MaxSize = 16 << 10

const (
	prefixV1 = "PROXY "
	prefixV2 = "\r\n\r\n\x00\r\nQUIT\n"
)

// Parse reads the header at the start of b. Size 0 without an error means that the header
// is incomplete: it has more than len(b) bytes.
func Parse(b []byte) (h Header, size int, err error) {
	switch {
	case hasPrefix(b, prefixV2):
		return parseV2(b)
	case hasPrefix(b, prefixV1):
		return parseV1(b)
	}
	return Header{}, 0, errNoHeader
}

// hasPrefix reports whether b begins with prefix, or with a part of it if b is shorter.
func hasPrefix(b []byte, prefix string) bool {
	n := min(len(b), len(prefix))
	return string(b[:n]) == prefix[:n]
}

// Append appends a header. If h lacks an address, the header describes no connection
// (UNKNOWN or LOCAL).
func (v Version) Append(dst []byte, h Header) []byte {
	from, to, family := addresses(h)
	switch v {
	case V1:
		return appendV1(dst, from, to, family)
	case V2:
		return appendV2(dst, from, to, family)
	}
	return dst
}

// family is the address family of a header.
type family uint8

const (
	unknown family = iota
	ipv4
	ipv6
)

// addresses returns both addresses of h in one family. The protocol has no IPv6 zones.
func addresses(h Header) (from, to netip.AddrPort, f family) {
	if !h.Source.IsValid() || !h.Destination.IsValid() {
		return from, to, unknown
	}
	a, b := h.Source.Addr().Unmap(), h.Destination.Addr().Unmap()
	f = ipv4
	if a.Is6() || b.Is6() {
		f, a, b = ipv6, netip.AddrFrom16(a.As16()), netip.AddrFrom16(b.As16())
	}
	return netip.AddrPortFrom(a, h.Source.Port()), netip.AddrPortFrom(b, h.Destination.Port()), f
}

// syntaxError describes a malformed header.
type syntaxError string

func (e syntaxError) Error() string { return string(e) }

const errNoHeader = syntaxError("no PROXY protocol header: the connection begins with something else")
