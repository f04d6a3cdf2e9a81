package jsvalue

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/dop251/goja"
)

// A JSONScanner reads the tokens of a JSON text, which must be valid.
type JSONScanner struct {
	text      string
	at        int
	maxCopied int
}

// ScanJSON returns a scanner at the start of a text. Strings of up to maxCopied bytes are copies; longer ones
// keep the whole text in memory.
func ScanJSON(text string, maxCopied int) JSONScanner {
	return JSONScanner{text: text, maxCopied: maxCopied}
}

// Take skips the next token if it is this bracket, and reports whether it was.
func (s *JSONScanner) Take(bracket byte) bool {
	if s.peek() != bracket {
		return false
	}
	s.at++
	return true
}

// peek skips white space, commas and colons, and returns the first byte of the next token.
func (s *JSONScanner) peek() byte {
	for ; ; s.at++ {
		if c := s.text[s.at]; c > ' ' && c != ',' && c != ':' {
			return c
		}
	}
}

// Primitive reads a value that is neither a list nor an object. It has the engine's value too.
func (s *JSONScanner) Primitive(js *goja.Runtime) Value {
	switch c := s.peek(); c {
	case '"':
		text := s.Text()
		return Value{Kind: KindText, Text: text, Ref: js.ToValue(text)}
	case 't', 'f':
		isTrue := c == 't'
		s.at += len(strconv.FormatBool(isTrue))
		v := Boolean(isTrue)
		v.Ref = js.ToValue(isTrue)
		return v
	case 'n':
		s.at += len("null")
		return Value{Kind: KindNull, Ref: goja.Null()}
	}
	start := s.at
	for s.at < len(s.text) && strings.IndexByte("+-.0123456789Ee", s.text[s.at]) >= 0 {
		s.at++
	}
	n, _ := strconv.ParseFloat(s.text[start:s.at], 64) // beyond the range it is infinite, as in JavaScript
	return Value{Kind: KindNumber, Number: n, Ref: js.ToValue(n)}
}

// Text reads a string, such as a key.
func (s *JSONScanner) Text() string {
	s.peek()
	start := s.at
	s.at = closingQuote(s.text, start) + 1
	switch written := s.text[start+1 : s.at-1]; {
	case strings.Contains(written, `\`):
		var text string
		Must(json.Unmarshal([]byte(s.text[start:s.at]), &text))
		return text
	case len(written) <= s.maxCopied:
		return strings.Clone(written)
	default:
		return written
	}
}

// closingQuote returns the end of the string that begins at a position.
func closingQuote(text string, at int) int {
	for {
		at += 1 + strings.IndexByte(text[at+1:], '"')
		if backslashes := at - len(strings.TrimRight(text[:at], `\`)); backslashes%2 == 0 {
			return at
		}
	}
}
