package jsondiff

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
)

// A reader has what is left of a valid object or list. Each level of a value is read once for each level above it,
// so a reader only looks for the ends of the parts, whereas a decoder would check them again.
type reader []byte

// inside returns a reader for the text between the brackets of a value.
func inside(value jsontext.Value) reader { return reader(value[1 : len(value)-1]) }

// next returns the next item, key or value; nil after the last.
func (r *reader) next() jsontext.Value {
	text := *r
	for len(text) > 0 && isSeparator(text[0]) {
		text = text[1:]
	}
	if len(text) == 0 {
		return nil
	}
	end := endOfValue(text)
	*r = text[end:]
	return jsontext.Value(text[:end])
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

// endOfValue returns the length of the first value in a text.
func endOfValue(text []byte) int {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			for i++; text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		case depth == 0 && isSeparator(c):
			return i
		}
	}
	return len(text)
}

type member struct {
	key   []byte
	value jsontext.Value
}

// sortedMembers returns the last member for each key of an object. It reuses space.
func sortedMembers(space []member, object jsontext.Value) []member {
	all, r := space[:0], inside(object)
	for key := r.next(); key != nil; key = r.next() {
		all = append(all, member{unquote(key), r.next()})
	}
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b member) int { return bytes.Compare(a.key, b.key) })
	return slices.CompactFunc(all, func(a, b member) bool { return bytes.Equal(a.key, b.key) })
}

func unquote(text jsontext.Value) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1]
	}
	plain, _ := jsontext.AppendUnquote(nil, text) // it is valid
	return plain
}
