package proxyproto

import (
	"encoding/binary"
	"fmt"
	"net/netip"
)

// A header of version 2 begins with its signature, one byte for version and command, one
// for the address family, and the length of the rest: the addresses, then extensions
// (TLVs).
const (
	headerSizeV2 = len(prefixV2) + 4

	localV2 = 0x20 // version 2, LOCAL
	proxyV2 = 0x21 // version 2, PROXY
)

// layouts lists the address families with the size of two addresses in bytes.
//
//nolint:gochecknoglobals // immutable
var layouts = map[byte]struct {
	size   int
	family family // unknown: no TCP client to report
}{
	0x00: {0, unknown},   // unspecified
	0x11: {12, ipv4},     // TCP
	0x12: {12, unknown},  // UDP
	0x21: {36, ipv6},     // TCP
	0x22: {36, unknown},  // UDP
	0x31: {216, unknown}, // a Unix socket, stream
	0x32: {216, unknown}, // and datagrams
}

// parseV2 reads a header of version 2. Its extensions are skipped.
func parseV2(b []byte) (h Header, size int, err error) {
	if len(b) < headerSizeV2 {
		return h, 0, nil
	}
	command, kind, length := b[12], b[13], int(binary.BigEndian.Uint16(b[14:]))
	layout, known := layouts[kind]
	switch {
	case command != localV2 && command != proxyV2:
		return h, 0, errorV2("unsupported version and command 0x%02x", command)
	case command == proxyV2 && !known: // LOCAL has no addresses to read, so any family will do
		return h, 0, errorV2("unsupported address family 0x%02x", kind)
	case command == proxyV2 && length < layout.size:
		return h, 0, errorV2("%d bytes are too few for the addresses of family 0x%02x", length, kind)
	case headerSizeV2+length > MaxSize:
		return h, 0, errorV2("it is %d bytes long; the limit is %d", headerSizeV2+length, MaxSize)
	}
	size = headerSizeV2 + length
	if len(b) < size {
		return h, 0, nil
	}
	if command == proxyV2 {
		h = readAddresses(b[headerSizeV2:size], layout.family)
	}
	return h, size, nil
}

func errorV2(format string, args ...any) error {
	return syntaxError("invalid PROXY protocol v2 header: " + fmt.Sprintf(format, args...))
}

// readAddresses reads two addresses, then two ports.
func readAddresses(b []byte, f family) (h Header) {
	var from, to netip.Addr
	switch f {
	case unknown:
		return h
	case ipv4:
		from, to, b = netip.AddrFrom4([4]byte(b)), netip.AddrFrom4([4]byte(b[4:])), b[8:]
	case ipv6:
		from, to, b = netip.AddrFrom16([16]byte(b)), netip.AddrFrom16([16]byte(b[16:])), b[32:]
	}
	h.Source = netip.AddrPortFrom(from.Unmap(), binary.BigEndian.Uint16(b))
	h.Destination = netip.AddrPortFrom(to.Unmap(), binary.BigEndian.Uint16(b[2:]))
	return h
}

func appendV2(dst []byte, from, to netip.AddrPort, f family) []byte {
	dst = append(dst, prefixV2...)
	switch f {
	case unknown:
		return append(dst, localV2, 0x00, 0, 0)
	case ipv4:
		dst = append(dst, proxyV2, 0x11, 0, 12)
	case ipv6:
		dst = append(dst, proxyV2, 0x21, 0, 36)
	}
	dst = append(dst, from.Addr().AsSlice()...)
	dst = append(dst, to.Addr().AsSlice()...)
	dst = binary.BigEndian.AppendUint16(dst, from.Port())
	return binary.BigEndian.AppendUint16(dst, to.Port())
}
