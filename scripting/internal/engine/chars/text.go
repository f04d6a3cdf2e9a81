// Package chars handles the strings of requests and scripts: paths, queries, cookies, hashes and names in
// messages. It knows nothing of JavaScript values.
package chars

import (
	"strings"
	"unicode/utf8"
)

// MaxName limits names that come from a script when they are stored or logged, in bytes.
const MaxName = 64

// Truncate shortens a text for the log, at a character boundary.
func Truncate(s string, maximum int) string {
	if len(s) <= maximum {
		return s
	}
	return strings.ToValidUTF8(s[:maximum], "") + "..."
}

// ShortName truncates a name from a script to [MaxName] bytes.
func ShortName(name string) string { return Truncate(name, MaxName) }

// OneLine replaces control characters by spaces.
func OneLine(s string) string {
	return strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f {
			return ' '
		}
		return c
	}, s)
}

// IsASCII reports whether s has only ASCII characters.
func IsASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// IsAlphanumeric reports whether c is an ASCII letter or digit.
func IsAlphanumeric(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}

// IsDigits reports whether a key consists of one or more decimal digits.
func IsDigits(key string) bool {
	return key != "" && !strings.ContainsFunc(key, func(c rune) bool { return c < '0' || c > '9' })
}

// IndexInvalidUTF8 returns the offset of the first byte that is not UTF-8, or -1.
func IndexInvalidUTF8(b []byte) int {
	for i := 0; i < len(b); {
		c, size := utf8.DecodeRune(b[i:])
		if c == utf8.RuneError && size == 1 {
			return i
		}
		i += size
	}
	return -1
}

// ToValidUTF8 replaces invalid UTF-8 by U+FFFD as web decoders do: one for the longest
// valid beginning of a truncated character, and one for each other byte (WHATWG
// Encoding, section 8.1.1; "maximal subpart" in Unicode, chapter 3).
func ToValidUTF8(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	b := make([]byte, 0, len(s)+2)
	for i := 0; i < len(s); {
		c, size := utf8.DecodeRuneInString(s[i:])
		if c == utf8.RuneError && size == 1 {
			size = cutOff(s[i:])
		}
		b = utf8.AppendRune(b, c)
		i += size
	}
	return string(b)
}

// cutOff returns the length of the truncated character at the beginning of an invalid
// text, at least 1.
func cutOff(s string) int {
	more, low, high := 0, byte(0x80), byte(0xbf)
	switch c := s[0]; {
	case 0xc2 <= c && c <= 0xdf:
		more = 1
	case 0xe0 <= c && c <= 0xef:
		more = 2
	case 0xf0 <= c && c <= 0xf4:
		more = 3
	}
	switch s[0] { // these have a smaller range for the second byte
	case 0xe0:
		low = 0xa0
	case 0xed:
		high = 0x9f
	case 0xf0:
		low = 0x90
	case 0xf4:
		high = 0x8f
	}
	n := 1
	for n <= more && n < len(s) && low <= s[n] && s[n] <= high {
		n, low, high = n+1, 0x80, 0xbf
	}
	return n
}
