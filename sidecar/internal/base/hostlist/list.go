// Package hostlist parses the destinations of outbound calls, and decides which of them a list of
// allowed hosts permits. It uses no network.
package hostlist

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
)

// List holds the allowed hosts. A nil list permits every host, and an empty one none.
type List []Entry

// Permission says which addresses a call may connect to.
type Permission uint8

// The permissions, from the narrowest.
const (
	Denied     Permission = iota
	PublicOnly            // a wildcard matches: whoever owns one of its names chooses the address
	AnyAddress
)

// Permits returns the widest permission that an entry gives.
func (l List) Permits(h Host) Permission {
	if l == nil {
		return AnyAddress
	}
	widest := Denied
	for _, e := range l {
		widest = max(widest, e.permits(h))
	}
	return widest
}

// Entry is one item of a List.
type Entry struct {
	name     string // with wildcard: the suffix, such as ".example.com"; empty for every host
	port     uint16 // 0 if there is none
	wildcard bool
}

var (
	errURL      = errors.New("write only the host, and a port unless it is 80 or 443; schemes, paths and networks are not supported")
	errWildcard = errors.New("a wildcard stands alone or before a domain, as in *.example.com")
)

// Parse parses host, *.domain or *, each with an optional port.
func Parse(entry string) (Entry, error) {
	if strings.Contains(entry, "/") {
		return Entry{}, errURL
	}
	name, port, err := splitPort(entry, 0)
	if err != nil || name == "*" {
		return Entry{port: port, wildcard: err == nil}, err
	}
	name, wildcard := strings.CutPrefix(name, "*.")
	if strings.Contains(name, "*") {
		return Entry{}, errWildcard
	}
	if name, err = parseName(name); err != nil {
		return Entry{}, err
	}
	if !wildcard {
		return Entry{name: name, port: port}, nil
	}
	if _, isAddr := (Host{Name: name}).Addr(); isAddr {
		return Entry{}, errWildcard
	}
	return Entry{"." + name, port, true}, nil
}

// Matches reports whether the entry names a host. Unlike in a List, one without a port has all.
func (e Entry) Matches(h Host) bool {
	return (e.port == 0 || e.port == h.Port) && (e.name == h.Name || e.wildcard && strings.HasSuffix(h.Name, e.name))
}

func (e Entry) permits(h Host) Permission {
	switch {
	case !e.Matches(h), e.port == 0 && h.Port != HTTPPort && h.Port != HTTPSPort:
		return Denied
	case !e.wildcard:
		return AnyAddress
	}
	if addr, ok := h.Addr(); ok && !IsPublic(addr) {
		return Denied
	}
	return PublicOnly
}

// IsPublic reports whether an address belongs to a host on the Internet, as opposed to this machine or
// its networks.
func IsPublic(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	if nat64.Contains(addr) {
		bytes := addr.As16()
		addr = netip.AddrFrom4([4]byte(bytes[12:]))
	}
	if addr.Is6() && !globalUnicast.Contains(addr) {
		return false
	}
	return addr.IsGlobalUnicast() && !addr.IsPrivate() && !slices.ContainsFunc(special, func(p netip.Prefix) bool { return p.Contains(addr) })
}

//nolint:gochecknoglobals // immutable
var (
	nat64         = netip.MustParsePrefix("64:ff9b::/96") // ends with an IPv4 address (RFC 6052)
	globalUnicast = netip.MustParsePrefix("2000::/3")

	// special holds the other networks that are not public (RFC 6890).
	special = []netip.Prefix{
		netip.MustParsePrefix("0.0.0.0/8"),
		netip.MustParsePrefix("100.64.0.0/10"), // carrier-grade NAT, VPNs and some clusters
		netip.MustParsePrefix("192.0.0.0/24"),
		netip.MustParsePrefix("198.18.0.0/15"),
		netip.MustParsePrefix("240.0.0.0/4"),
		netip.MustParsePrefix("2001::/32"), // Teredo and 6to4 contain any IPv4 address
		netip.MustParsePrefix("2002::/16"),
	}
)
