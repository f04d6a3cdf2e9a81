package hostlist

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Host is the destination of a call. Equal destinations have equal values, however they were spelled.
type Host struct {
	Name string // in lower case and without a trailing dot, or an IP address in its shortest form
	Port uint16
}

// The ports that URLs imply.
const (
	HTTPPort  = 80
	HTTPSPort = 443
)

var (
	errPort    = errors.New("the port must be a number from 1 to 65535")
	errName    = errors.New("a host name consists of ASCII letters, digits, hyphens and underscores, with single dots between its labels")
	errNumeric = errors.New("an IPv4 address consists of four decimal numbers without leading zeros")
	errIPv6    = errors.New("an IPv6 address stands in brackets, without a zone")
)

// ParseHost parses host[:port]. The result has defaultPort if there is none.
func ParseHost(authority string, defaultPort uint16) (Host, error) {
	name, port, err := splitPort(authority, defaultPort)
	if err != nil {
		return Host{}, err
	}
	name, err = parseName(name)
	return Host{name, port}, err
}

// IsRooted reports whether the name in host[:port] ends in a dot.
func IsRooted(authority string) bool {
	name, _, _ := splitPort(authority, 0)
	return strings.HasSuffix(name, ".")
}

func splitPort(authority string, defaultPort uint16) (name string, port uint16, err error) {
	colon := strings.LastIndexByte(authority, ':')
	if colon <= strings.LastIndexByte(authority, ']') {
		return authority, defaultPort, nil
	}
	name, digits := authority[:colon], authority[colon+1:]
	if strings.Contains(name, ":") && name[0] != '[' {
		return "", 0, errIPv6
	}
	if digits == "" { // RFC 3986, 3.2.3
		return name, defaultPort, nil
	}
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || n == 0 {
		return "", 0, errPort
	}
	return name, uint16(n), nil
}

// Limits of DNS (RFC 1035, 2.3.4), in bytes.
const maxName, maxLabel = 253, 63

func parseName(name string) (string, error) {
	if inner, bracketed := strings.CutPrefix(name, "["); bracketed {
		inner, closed := strings.CutSuffix(inner, "]")
		addr, err := netip.ParseAddr(inner)
		if err != nil || !closed || !addr.Is6() || addr.Zone() != "" {
			return "", errIPv6
		}
		return addr.Unmap().String(), nil
	}
	name = strings.TrimSuffix(name, ".")
	var last string
	for last = range strings.SplitSeq(name, ".") {
		if last == "" || len(last) > maxLabel || len(name) > maxName || strings.ContainsFunc(last, isForeign) {
			return "", errName
		}
	}
	if isNumber(last) { // resolvers read 0x7f.1 and 2130706433 as addresses, or do not
		if _, err := netip.ParseAddr(name); err != nil {
			return "", errNumeric
		}
	}
	return strings.ToLower(name), nil
}

func isForeign(c rune) bool {
	return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' && c != '_'
}

// isNumber reports whether a label is decimal, or hexadecimal after 0x
// (https://url.spec.whatwg.org/#ends-in-a-number-checker).
func isNumber(label string) bool {
	if len(label) > 1 && label[0] == '0' && label[1]|0x20 == 'x' {
		return strings.Trim(label[2:], "0123456789abcdefABCDEF") == ""
	}
	return strings.Trim(label, "0123456789") == ""
}

// Addr returns the address of a host that is written as one; false if it has a name.
func (h Host) Addr() (netip.Addr, bool) {
	addr, err := netip.ParseAddr(h.Name)
	return addr, err == nil
}

// IsLoopback reports whether the host is localhost or a loopback address.
func (h Host) IsLoopback() bool {
	addr, _ := h.Addr()
	return addr.IsLoopback() || h.Name == "localhost"
}

// Hostname returns the name as a URL has it: an IPv6 address stands in brackets.
func (h Host) Hostname() string {
	if strings.Contains(h.Name, ":") {
		return "[" + h.Name + "]"
	}
	return h.Name
}

// String returns host:port.
func (h Host) String() string { return net.JoinHostPort(h.Name, strconv.Itoa(int(h.Port))) }
