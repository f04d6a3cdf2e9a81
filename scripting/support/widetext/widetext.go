// Package widetext recognizes HTTP bodies in UTF-16 and UTF-32 by their first bytes. Some backends accept
// them whatever the Content-Type says, so access checks and redaction have to see through them.
package widetext

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// A Guess says how a backend could read a body. The zero value means neither UTF-16 nor UTF-32.
// Its fields differ in certainty, since a wrong guess costs a caller that rewrites a body more than
// one that inspects it.
type Guess struct {
	// UTF16 is the byte order that a mark shows, or a zero in one of the first two bytes.
	UTF16 Order
	// Confirmed reports that there are two units of UTF-16, which begin with a mark or like JSON or XML.
	Confirmed bool
	// UTF32JSON reports that the first two characters are those of a JSON object or array in UTF-32.
	UTF32JSON bool
	// MayBeJSON reports that the body begins like an object or an array of any width and byte order, even
	// after a damaged mark.
	MayBeJSON bool
	// Incomplete reports that the body ends within a mark, or within the two characters of UTF32JSON.
	Incomplete bool
}

// Order is the byte order of UTF-16.
type Order uint8

// The byte orders.
const (
	None Order = iota
	LittleEndian
	BigEndian
)

// Detect returns what the beginning of a body shows. It does not allocate.
func Detect(body []byte) Guess {
	if len(body) >= 2 && body[0] != 0 && body[0] < utf8.RuneSelf && body[1] != 0 { // ASCII, without padding
		return Guess{}
	}
	g := Guess{MayBeJSON: opensJSON(skipMark(body))}
	g.UTF16, g.Confirmed = asUTF16(body)
	g.UTF32JSON, g.Incomplete = asUTF32(body)
	g.Incomplete = g.Incomplete || endsInMark(body)
	return g
}

// skipMark removes what may be a wide byte order mark: two bytes that are invalid in UTF-8, or that have
// been replaced for that reason.
func skipMark(body []byte) []byte {
	rest := skipZeros(body, 2)
	for range 2 {
		c, size := utf8.DecodeRune(rest)
		if c != utf8.RuneError || size == 0 {
			return body
		}
		rest = rest[size:]
	}
	return rest
}

func skipZeros(text []byte, limit int) []byte {
	for ; limit > 0 && len(text) > 0 && text[0] == 0; limit-- {
		text = text[1:]
	}
	return text
}

// opensJSON reports whether a text has a bracket after any white space, with zeros after each character.
func opensJSON(text []byte) bool {
	const padding = 3 // of an ASCII character in UTF-32
	for text = skipZeros(text, padding); len(text) >= 2 && text[1] == 0; text = skipZeros(text[1:], padding) {
		if !isOneOf(text[0], " \t\r\n\f") {
			return isOneOf(text[0], "{[")
		}
	}
	return false
}

func isOneOf(b byte, set string) bool { return strings.IndexByte(set, b) >= 0 }

func asUTF16(body []byte) (order Order, confirmed bool) {
	const openings = "{[<"
	twoUnits := len(body) >= 4
	switch {
	case len(body) < 2:
	case body[0] == 0xFF && body[1] == 0xFE:
		return LittleEndian, twoUnits
	case body[0] == 0xFE && body[1] == 0xFF:
		return BigEndian, twoUnits
	case body[0] != 0 && body[1] == 0:
		return LittleEndian, twoUnits && isOneOf(body[0], openings) && body[2] != 0 && body[3] == 0
	case body[0] == 0 && body[1] != 0:
		return BigEndian, twoUnits && isOneOf(body[1], openings) && body[2] == 0 && body[3] != 0
	}
	return None, false
}

func asUTF32(body []byte) (isJSON, incomplete bool) {
	for _, pattern := range [...]string{"\x00\x00\x001\x00\x00\x002", "1\x00\x00\x002\x00\x00\x00", "\x00\x00\xFE\xFF\x00\x00\x001", "\xFF\xFE\x00\x001\x00\x00\x00"} {
		if fits(body, pattern) {
			return len(body) >= len(pattern), len(body) < len(pattern)
		}
	}
	return false, false
}

// fits reports whether a body agrees with a pattern until either ends. In the pattern, 1 and 2 stand for
// the first and the second character of JSON.
func fits(body []byte, pattern string) bool {
	for i := range min(len(body), len(pattern)) {
		allowed := pattern[i : i+1]
		switch allowed {
		case "1":
			allowed = " \t\r\n{["
		case "2":
			allowed = " \t\r\n{[]}\"-0123456789tfnNI"
		}
		if !isOneOf(body[i], allowed) {
			return false
		}
	}
	return true
}

func endsInMark(body []byte) bool {
	for _, mark := range [...]string{"\uFEFF", "\xFF\xFE", "\xFE\xFF"} {
		if len(body) < len(mark) && bytes.HasPrefix([]byte(mark), body) {
			return true
		}
	}
	return false
}
