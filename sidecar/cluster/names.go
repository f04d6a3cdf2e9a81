package cluster

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"outrider/sidecar/netaddr"
)

// Family selects the addresses of a name to use.
type Family uint8

// AnyFamily uses the family that can be reached. An IPv4 and an IPv6 address of a name
// then are one backend with two addresses, so that it does not get two shares of the
// requests.
const (
	AnyFamily Family = iota
	IPv4
	IPv6
)

// Name is a backend in the configuration: "app-a:8080", "10.0.0.7:8080", "[::1]:8080",
// "unix:/run/app.sock" or "srv:orders.service.consul", whose SRV records name hosts and ports. Each address of the
// name becomes a member with the name's weight.
type Name struct {
	Address string
	Weight  int
}

// Names holds the configured backends of a cluster and the settings to resolve them.
type Names struct {
	Backends []Name
	Interval time.Duration // between two lookups of a host
	Family   Family
}

// resolution holds the parsed Names.
type resolution struct {
	endpoints []endpoint
	interval  time.Duration
	family    Family
}

func parse(names Names) (*resolution, error) {
	parsed := &resolution{interval: names.Interval, family: names.Family}
	for _, n := range names.Backends {
		e, err := parseEndpoint(n, names.Family)
		if err != nil {
			return nil, err
		}
		parsed.endpoints = append(parsed.endpoints, e)
	}
	return parsed, nil
}

// endpoint is a parsed Name. It has addresses, a host, the name of SRV records, or a path.
type endpoint struct {
	Name
	addrs [2]netip.Addr // the second one is valid only for localhost
	host  string
	srv   string
	port  uint16
	path  string // of a Unix domain socket
}

func (e endpoint) needsLookup() bool { return e.host != "" || e.srv != "" }

func parseEndpoint(n Name, family Family) (endpoint, error) {
	e := endpoint{Name: n}
	if path, ok := netaddr.CutPrefix(n.Address, netaddr.UnixPrefix); ok {
		e.path = path
		return e, nil
	}
	if srv, ok := netaddr.CutPrefix(n.Address, netaddr.SRVPrefix); ok {
		if srv == "" || strings.Contains(srv, ":") {
			return e, fmt.Errorf("backend %q: expected %sNAME, without a port", n.Address, netaddr.SRVPrefix)
		}
		e.srv = strings.ToLower(srv)
		return e, nil
	}
	name, service, err := net.SplitHostPort(n.Address)
	if err != nil {
		return e, fmt.Errorf("backend %q: expected host:port: %w", n.Address, err)
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil || port == 0 {
		return e, fmt.Errorf("backend %q: the port must be a number from 1 to 65535", n.Address)
	}
	if name == "" {
		return e, fmt.Errorf("backend %q: expected a host before the port", n.Address)
	}
	e.port = uint16(port)
	if addr, err := netip.ParseAddr(name); err == nil {
		e.addrs[0] = addr.Unmap()
		return e, nil
	}
	e.host = strings.ToLower(name)
	if local := strings.TrimSuffix(e.host, "."); local == "localhost" || strings.HasSuffix(local, ".localhost") {
		e.host, e.addrs = "", loopback(family)
	}
	return e, nil
}

// loopback returns the addresses of localhost (RFC 6761, section 6.3). Some servers listen
// on only one of them.
func loopback(family Family) [2]netip.Addr {
	v4 := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	switch family {
	case IPv4:
		return [2]netip.Addr{v4}
	case IPv6:
		return [2]netip.Addr{netip.IPv6Loopback()}
	}
	return [2]netip.Addr{v4, netip.IPv6Loopback()}
}

// recordTypes returns the address records that a family uses.
func (f Family) recordTypes() []recordType {
	switch f {
	case IPv4:
		return []recordType{typeA}
	case IPv6:
		return []recordType{typeAAAA}
	}
	return []recordType{typeA, typeAAAA}
}
