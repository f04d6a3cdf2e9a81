package chars

import "strings"

// CleanPath normalises a path for decisions about access (RFC 3986 section 6.2.2):
// escapes of unreserved characters are decoded, other escapes get upper-case digits,
// a percent sign that begins no escape becomes %25, slashes are merged, and dot segments
// are resolved. It is idempotent. A target without a leading slash ("*", host:port) is
// returned unchanged.
func CleanPath(path string) string {
	if !strings.HasPrefix(path, "/") || !needsCleaning(path) {
		return path
	}
	return resolveDots(decodeUnreserved(path))
}

func needsCleaning(path string) bool {
	return strings.Contains(path, "%") || strings.Contains(path, "//") || strings.Contains(path, "/.")
}

func decodeUnreserved(path string) string {
	if !strings.Contains(path, "%") {
		return path
	}
	var b strings.Builder
	b.Grow(len(path))
	for i := 0; i < len(path); i++ {
		c, ok := EscapeAt(path, i)
		switch {
		case !ok && path[i] == '%': // it could form an escape with the characters that are decoded next
			b.WriteString("%25")
			continue
		case !ok:
			b.WriteByte(path[i])
			continue
		case isUnreserved(c):
			b.WriteByte(c)
		default:
			b.WriteString(strings.ToUpper(path[i : i+3]))
		}
		i += 2
	}
	return b.String()
}

func resolveDots(path string) string {
	var kept []string
	segments := strings.Split(path[1:], "/")
	for _, segment := range segments {
		switch segment {
		case "", ".":
		case "..":
			kept = kept[:max(0, len(kept)-1)]
		default:
			kept = append(kept, segment)
		}
	}
	clean := "/" + strings.Join(kept, "/")
	if last := segments[len(segments)-1]; len(kept) > 0 && (last == "" || last == "." || last == "..") {
		clean += "/"
	}
	return clean
}

// EscapeAt decodes the %XX at s[i]. ok is false if there is none.
func EscapeAt(s string, i int) (c byte, ok bool) {
	if s[i] != '%' || i+2 >= len(s) {
		return 0, false
	}
	high, low := unhex(s[i+1]), unhex(s[i+2])
	return high<<4 | low&0xf, high <= 0xf && low <= 0xf
}

// unhex returns the value of a hexadecimal digit, or 0xff if c is not one.
func unhex(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10
	case 'A' <= c && c <= 'F':
		return c - 'A' + 10
	}
	return 0xff
}

func isUnreserved(c byte) bool {
	return IsAlphanumeric(c) || strings.IndexByte("-._~", c) >= 0
}
