package http1

import "bytes"

// validAuthority accepts host[:port] with a non-empty host and without userinfo (RFC 9110,
// 4.2.1 and 4.2.4). It refuses percent-encoding, which RFC 3986 allows and no host name
// needs: some recipients decode it before they look the name up, and others do not. It
// also refuses commas, which appear when an intermediary joins two Host lines.
func validAuthority(a []byte) bool {
	if len(a) > 0 && a[0] == '[' {
		i := bytes.IndexByte(a, ']')
		return i > 0 && validIPv6(a[1:i]) && validPort(a[i+1:])
	}
	i := classEnd(a, 0, isRegName)
	return i > 0 && validPort(a[i:])
}

// zoneOf returns the position of the zone, such as %eth0, in a bracketed IPv6 address
// (RFC 6874); from == to if there is none. The percent sign may be encoded as %25.
func zoneOf(a []byte) (from, to int) {
	if len(a) == 0 || a[0] != '[' {
		return 0, 0
	}
	from = classEnd(a, 1, isHex)
	for from < len(a) && (a[from] == ':' || a[from] == '.') {
		from = classEnd(a, from+1, isHex)
	}
	to = from
	for to < len(a) && (a[to] == '%' || classes[a[to]]&isRegName != 0) {
		to++
	}
	if to == len(a) || a[to] != ']' || to < from+2 || a[from] != '%' {
		return 0, 0
	}
	return from, to
}

// withoutSlashes returns a copy of an authority with a hyphen for each encoded slash.
func withoutSlashes(a []byte) []byte {
	hyphen := []byte("-")
	return bytes.ReplaceAll(bytes.ReplaceAll(a, []byte("%2F"), hyphen), []byte("%2f"), hyphen)
}

// validPort accepts an empty string, or a colon with an optional number.
func validPort(p []byte) bool {
	if len(p) == 0 {
		return true
	}
	if p[0] != ':' || len(p) > 6 {
		return false
	}
	n := 0
	for _, c := range p[1:] {
		if classes[c]&isDigit == 0 {
			return false
		}
		n = n*10 + int(c-'0')
	}
	return n <= 65535
}

// validIPv6 accepts an address (RFC 4291, 2.2) without a zone. netip.ParseAddr takes a
// string, which would have to be allocated.
func validIPv6(b []byte) bool {
	groups, elided := 0, false
	for len(b) > 0 {
		switch {
		case bytes.HasPrefix(b, []byte("::")):
			if elided {
				return false
			}
			elided, b = true, b[2:]
			if len(b) == 0 {
				continue
			}
		case groups > 0:
			b = b[1:] // classEnd stopped at a colon
		}
		n := classEnd(b, 0, isHex)
		if n < len(b) && b[n] == '.' {
			return validIPv4(b) && fills(groups+2, elided)
		}
		if n == 0 || n > 4 || n < len(b) && b[n] != ':' {
			return false
		}
		groups++
		b = b[n:]
	}
	return fills(groups, elided)
}

// fills reports whether this number of groups makes an address; "::" stands for at least
// one group.
func fills(groups int, elided bool) bool {
	if elided {
		return groups < 8
	}
	return groups == 8
}

// validIPv4 accepts a dotted quad without leading zeros, which some parsers read as octal
// numbers.
func validIPv4(b []byte) bool {
	for i := range 4 {
		if i > 0 {
			if len(b) == 0 || b[0] != '.' {
				return false
			}
			b = b[1:]
		}
		n := classEnd(b, 0, isDigit)
		if n == 0 || n > 3 || n > 1 && b[0] == '0' || n == 3 && string(b[:n]) > "255" {
			return false
		}
		b = b[n:]
	}
	return len(b) == 0
}
