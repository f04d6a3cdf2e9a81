package jsondiff

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
)

// A reader splits an object or a list into parts of its text. The text is valid, so nothing can fail.
type reader struct {
	text    []byte
	input   bytes.Buffer // A decoder reads this type in place.
	decoder jsontext.Decoder
	members []member
}

type member struct {
	key   []byte
	value jsontext.Value
}

// open moves past the opening bracket of a value, and returns r.
func (r *reader) open(value jsontext.Value) *reader {
	r.text, r.input = value, *bytes.NewBuffer(value)
	r.decoder.Reset(&r.input, jsontext.AllowDuplicateNames(true))
	_, _ = r.decoder.ReadToken()
	return r
}

func (r *reader) more() bool {
	kind := r.decoder.PeekKind()
	return kind != jsontext.KindEndObject && kind != jsontext.KindEndArray && kind != jsontext.KindInvalid
}

// next returns the next item, key or value.
func (r *reader) next() jsontext.Value {
	value, _ := r.decoder.ReadValue()
	end := int(r.decoder.InputOffset())
	return r.text[end-len(value) : end] // the decoder's own result is valid only until its next call
}

func (r *reader) count() (items int) {
	for ; r.more(); items++ {
		r.next()
	}
	return items
}

// sortedMembers returns the last member for each key. They are valid until the next call.
func (r *reader) sortedMembers() []member {
	all := r.members[:0]
	for r.more() {
		all = append(all, member{key: unquote(r.next()), value: r.next()})
	}
	r.members = all
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b member) int { return bytes.Compare(a.key, b.key) })
	return slices.CompactFunc(all, func(a, b member) bool { return bytes.Equal(a.key, b.key) })
}

func unquote(text jsontext.Value) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1]
	}
	plain, _ := jsontext.AppendUnquote(nil, text)
	return plain
}
