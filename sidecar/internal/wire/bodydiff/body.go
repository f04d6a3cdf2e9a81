package bodydiff

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"outrider/scripting/support/coding"
	"outrider/sidecar/internal/base/charset"
	"outrider/sidecar/internal/base/jsondiff"
	"outrider/sidecar/internal/memory/budget"
)

// The reasons why bodies cannot be compared.
var (
	ErrTooLarge   = errors.New("a body is larger than script.body")
	ErrNoMemory   = errors.New("memory was short; send fewer requests at a time, or add memory")
	ErrIncomplete = errors.New("a response broke off, or its client left")
	ErrUnreadable = errors.New("a body has an unknown or damaged Content-Encoding")
)

// Head holds the fields of a response that describe its body.
type Head struct {
	Type, Encoding string
	Length         int64 // Length is 0 if it is not known.
}

// A Body collects a response body, for as long as it fits into spare memory. One goroutine uses it at a time.
// The zero value is a body that has not arrived.
type Body struct {
	memory   *budget.SpareShare
	limit    int64
	head     Head
	data     []byte
	held     int64 // held counts the reserved bytes.
	complete bool
	err      error
}

const (
	bodyCost     = 4 << 10 // bytes besides the data: half of the comparison, and of its goroutine
	initialSpace = 4 << 10 // for a body of unknown length
)

// Begin prepares for a body of up to limit bytes, before and after decompression. It must be followed by Release.
func (b *Body) Begin(head Head, limit int64, memory *budget.SpareShare) {
	b.head, b.limit, b.memory = head, limit, memory
	b.head.Encoding = coding.Of(head.Encoding)
	b.grow(head.Length, head.Length)
}

// Write adds a copy of the next piece.
func (b *Body) Write(piece []byte) {
	if size := int64(len(b.data) + len(piece)); b.err == nil && size > int64(cap(b.data)) {
		b.grow(size, max(size, 2*int64(cap(b.data)), initialSpace))
	}
	if b.err == nil {
		b.data = append(b.data, piece...)
	}
}

// grow makes room for size bytes, and for the wanted ones as far as the limit allows.
func (b *Body) grow(size, wanted int64) {
	if size > b.limit {
		b.fail(ErrTooLarge)
	} else if space := min(wanted, b.limit); b.hold(space) {
		b.data = append(make([]byte, 0, space), b.data...)
	}
}

// hold raises the reservation to data of this size. If that fails, the body is given up.
func (b *Body) hold(size int64) bool {
	if more := bodyCost + size - b.held; more > 0 && !b.memory.Reserve(more) {
		b.fail(ErrNoMemory)
		return false
	}
	b.held = max(b.held, bodyCost+size)
	return true
}

func (b *Body) fail(why error) {
	b.err = why
	b.Release()
}

// End notes that the last piece has been written.
func (b *Body) End() { b.complete = true }

// Err returns why the body has been given up; nil if it is still kept.
func (b *Body) Err() error { return b.err }

// MayExceed reports whether the body is larger than size, or compressed so that it may be.
func (b *Body) MayExceed(size int) bool {
	const usualRatio = 10
	return len(b.data) > size || b.head.Encoding != "" && len(b.data) > size/usualRatio
}

// Release gives back the memory. It may be called repeatedly.
func (b *Body) Release() {
	if b.held > 0 {
		b.memory.Release(b.held)
	}
	b.data, b.held = nil, 0
}

// decode removes the content coding.
func (b *Body) decode() error {
	limit := min(b.limit, b.memory.Size(), b.memory.Room()/coding.Overhead)
	switch plain, err := coding.Decode(b.head.Encoding, b.data, limit); {
	case errors.Is(err, coding.ErrTooLarge) && limit < b.limit:
		b.fail(ErrNoMemory)
	case errors.Is(err, coding.ErrTooLarge):
		b.fail(ErrTooLarge)
	case err != nil:
		b.fail(ErrUnreadable)
	case b.hold(int64(cap(plain))):
		b.data = plain
	}
	return b.err
}

// json returns the decoded body as JSON in UTF-8; nil if it is none. Old apps often send JSON as text/html.
func (b *Body) json() []byte {
	text := bytes.TrimSpace(bytes.TrimPrefix(b.data, []byte(charset.ByteOrderMark)))
	if !strings.Contains(strings.ToLower(b.head.Type), "json") && !bytes.HasPrefix(text, []byte("{")) && !bytes.HasPrefix(text, []byte("[")) {
		return nil
	}
	if !utf8.Valid(text) {
		text = []byte(charset.ToUTF8(b.head.Type, string(b.data)))
	}
	if !jsondiff.IsValid(text) {
		return nil
	}
	return text
}
