package chars

import (
	"slices"
	"strings"
)

// A Pair is a name and value of a query or a Cookie header.
type Pair struct{ Name, Value string }

// LastValue returns the value of the last pair with a name; "" if there is none.
func LastValue(pairs []Pair, name string) string {
	for _, p := range slices.Backward(pairs) {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

// AppendQuery parses a raw query like URLSearchParams (WHATWG URL, section 5.1): + is a
// space, invalid escapes are kept, and invalid UTF-8 becomes U+FFFD.
func AppendQuery(pairs []Pair, raw string) []Pair {
	for part := range strings.SplitSeq(raw, "&") {
		if part == "" {
			continue
		}
		name, value, _ := strings.Cut(part, "=")
		pairs = append(pairs, Pair{decodeForm(name), decodeForm(value)})
	}
	return pairs
}

func decodeForm(s string) string {
	if strings.IndexByte(s, '%') < 0 && strings.IndexByte(s, '+') < 0 {
		return ToValidUTF8(s)
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if c, ok := EscapeAt(s, i); ok {
			b = append(b, c)
			i += 2
		} else if s[i] == '+' {
			b = append(b, ' ')
		} else {
			b = append(b, s[i])
		}
	}
	return ToValidUTF8(string(b))
}

// AppendCookies parses a Cookie header (RFC 6265 section 4.2.1). Values are kept as
// sent, without surrounding double quotes. Parts without = are skipped.
func AppendCookies(pairs []Pair, header string) []Pair {
	for part := range strings.SplitSeq(header, ";") {
		name, value, found := strings.Cut(strings.TrimSpace(part), "=")
		if !found || name == "" {
			continue
		}
		if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
			value = value[1 : len(value)-1]
		}
		pairs = append(pairs, Pair{name, ToValidUTF8(value)})
	}
	return pairs
}

// EncodeForm percent-encodes a text as application/x-www-form-urlencoded (WHATWG URL,
// section 5.2).
func EncodeForm(b *strings.Builder, s string) {
	const digits = "0123456789ABCDEF"
	for i := range len(s) {
		switch c := s[i]; {
		case IsAlphanumeric(c) || strings.IndexByte("*-._", c) >= 0:
			b.WriteByte(c)
		case c == ' ':
			b.WriteByte('+')
		default:
			b.Write([]byte{'%', digits[c>>4], digits[c&0xf]})
		}
	}
}
