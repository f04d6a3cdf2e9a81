package proxyproto

import (
	"bytes"
	"fmt"
	"net/netip"
	"strconv"
)

// maxSizeV1 is the longest header of version 1 in bytes, including its line end.
const maxSizeV1 = 107

// parseV1 reads a header of version 1:
//
//	PROXY TCP4 192.0.2.1 192.0.2.2 56324 443\r\n
func parseV1(b []byte) (h Header, size int, err error) {
	line, _, whole := bytes.Cut(b[:min(len(b), maxSizeV1)], []byte("\r\n"))
	switch {
	case !whole && len(b) >= maxSizeV1:
		return h, 0, syntaxError("the PROXY protocol v1 header is longer than 107 bytes")
	case !whole:
		return h, 0, nil
	}
	size = len(line) + len("\r\n")
	h, err = parseLine(line[len(prefixV1):])
	if err != nil {
		return Header{}, 0, fmt.Errorf("invalid PROXY protocol v1 header: %w", err)
	}
	return h, size, nil
}

// parseLine reads what follows "PROXY ".
func parseLine(line []byte) (h Header, err error) {
	words := bytes.Split(line, []byte(" "))
	var fits func(netip.Addr) bool
	switch string(words[0]) {
	case "UNKNOWN":
		return h, nil // the rest of the line has no meaning
	case "TCP4":
		fits = netip.Addr.Is4
	case "TCP6":
		fits = netip.Addr.Is6
	default:
		return h, syntaxError(fmt.Sprintf("%q is not TCP4, TCP6 or UNKNOWN", truncate(words[0])))
	}
	if len(words) != 5 {
		return h, syntaxError(fmt.Sprintf("it has %d fields instead of two addresses and two ports", len(words)-1))
	}
	if h.Source, err = parseAddrPort(words[1], words[3], fits); err != nil {
		return h, fmt.Errorf("source: %w", err)
	}
	if h.Destination, err = parseAddrPort(words[2], words[4], fits); err != nil {
		return h, fmt.Errorf("destination: %w", err)
	}
	return h, nil
}

func parseAddrPort(address, port []byte, fits func(netip.Addr) bool) (end netip.AddrPort, err error) {
	addr, err := netip.ParseAddr(string(address))
	if err != nil || !fits(addr) || addr.Zone() != "" {
		return end, syntaxError(fmt.Sprintf("%q is not an address of that family", truncate(address)))
	}
	n, err := strconv.ParseUint(string(port), 10, 16)
	if err != nil || strconv.FormatUint(n, 10) != string(port) {
		return end, syntaxError(fmt.Sprintf("%q is not a port", truncate(port)))
	}
	return netip.AddrPortFrom(addr.Unmap(), uint16(n)), nil
}

// truncate keeps error messages short.
func truncate(b []byte) []byte { return b[:min(len(b), 40)] }

func appendV1(dst []byte, from, to netip.AddrPort, f family) []byte {
	dst = append(dst, prefixV1...)
	switch f {
	case unknown:
		return append(dst, "UNKNOWN\r\n"...)
	case ipv4:
		dst = append(dst, "TCP4 "...)
	case ipv6:
		dst = append(dst, "TCP6 "...)
	}
	dst = append(from.Addr().AppendTo(dst), ' ')
	dst = append(to.Addr().AppendTo(dst), ' ')
	dst = append(strconv.AppendUint(dst, uint64(from.Port()), 10), ' ')
	dst = strconv.AppendUint(dst, uint64(to.Port()), 10)
	return append(dst, "\r\n"...)
}
