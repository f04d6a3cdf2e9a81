package pattern

import (
	"io"
	"reflect"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/dop251/goja"
)

// flat joins a text that the engine holds as the parts of a concatenation. The other functions need that.
func flat(text goja.String) goja.String {
	if reflect.TypeOf(text).Kind() != reflect.Pointer || text.Length() == 0 {
		return text
	}
	text.CharAt(0) // joins the parts, once
	return text.ToString().(goja.String)
}

// asciiOf returns a text as a Go string if each of its characters is one byte. It takes constant time.
func asciiOf(text goja.String) (string, bool) {
	if isUTF16(text) {
		return "", false
	}
	bytes := text.String()
	return bytes, len(bytes) == text.Length()
}

// isUTF16 reports whether the engine holds a text as a slice, which String would have to convert.
func isUTF16(text goja.String) bool { return reflect.ValueOf(text).Kind() == reflect.Slice }

// isSameText reports whether two texts are evidently equal. For the same text it takes constant time.
func isSameText(a, b goja.String) bool {
	if isUTF16(a) && isUTF16(b) {
		return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer() && a.Length() == b.Length()
	}
	return a == b
}

// charAt returns the UTF-16 code unit at a position, or with pairs the code point.
func charAt(text goja.String, at int, pairs bool) (c rune, width int) {
	c = rune(text.CharAt(at))
	if pairs && utf16.IsSurrogate(c) && at+1 < text.Length() {
		if pair := utf16.DecodeRune(c, rune(text.CharAt(at+1))); pair != utf8.RuneError {
			return pair, 2
		}
	}
	return c, 1
}

// appendUnits is utf16.AppendRune, but keeps a surrogate.
func appendUnits(units []uint16, c rune) []uint16 {
	if utf16.IsSurrogate(c) {
		return append(units, uint16(c))
	}
	return utf16.AppendRune(units, c)
}

// Advance returns the position of the next character.
func (f *Flags) Advance(text goja.String, at int) int {
	if at >= text.Length() {
		return at + 1
	}
	_, width := charAt(text, at, f.Unicode)
	return at + width
}

// A reader passes a text to the linear matcher, and so gives a search its checkpoints.
type reader struct {
	text       goja.String
	at, end    int
	pairs      bool
	oneLineEnd bool // every line end is read as \n
	poll       func()
	cost       int // of a character
	spent      int // since the last poll
}

func (r *reader) ReadRune() (c rune, width int, err error) {
	if r.at >= r.end {
		return 0, 0, io.EOF
	}
	if r.spent += r.cost; r.spent > stepsPerPoll {
		r.spent = 0
		r.poll()
	}
	c, width = charAt(r.text, r.at, r.pairs)
	r.at += width
	if r.oneLineEnd && codeOf(c) != "" {
		c = '\n'
	}
	return c, width, nil
}
