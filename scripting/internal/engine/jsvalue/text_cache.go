package jsvalue

import (
	"reflect"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"

	"github.com/dop251/goja"
)

// A TextCache keeps long strings of the engine in UTF-8. The engine holds a string that is not ASCII in UTF-16, and
// converts it each time that it is read. The zero value is ready to use, by one goroutine at a time.
type TextCache struct {
	texts map[textID]string
	size  int // bytes of both forms of the texts
}

// A textID identifies a string without comparing it. The pointer keeps its memory from being reused.
type textID struct {
	units  unsafe.Pointer
	length int
}

const (
	minCachedText = 256       // code units
	maxTextCache  = 512 << 10 // bytes
)

// fromEngine is [FromEngine] through the cache.
func (c *TextCache) fromEngine(v goja.Value) Value {
	s, ok := v.(goja.String)
	if !ok {
		return FromEngine(v)
	}
	units := reflect.ValueOf(s.ToString()) // a concatenation is a slice too, once it has been read
	if units.Kind() != reflect.Slice || units.Len() < minCachedText {
		return FromEngine(v)
	}
	id := textID{units.UnsafePointer(), units.Len()}
	text, known := c.texts[id]
	if !known {
		text = toUTF8(s.ToString().(goja.String))
		c.add(id, text, 2*units.Cap()+len(text))
	}
	return Value{Kind: KindText, Text: text, Ref: v}
}

// toUTF8 is s.String() without the engine's detour through a slice of runes, for the pages that are not constant.
func toUTF8(s goja.String) string {
	var text strings.Builder
	length := s.Length()
	text.Grow(length + length/8)
	for i := 0; i < length; i++ {
		c := rune(s.CharAt(i))
		if c < utf8.RuneSelf {
			text.WriteByte(byte(c))
			continue
		}
		if utf16.IsSurrogate(c) && i+1 < length {
			if c = utf16.DecodeRune(c, rune(s.CharAt(i+1))); c != utf8.RuneError {
				i++
			}
		}
		text.WriteRune(c)
	}
	return text.String()
}

// add empties a full cache. The constants among its texts return with their next use.
func (c *TextCache) add(id textID, text string, size int) {
	if size > maxTextCache {
		return
	}
	if c.texts == nil || c.size+size > maxTextCache {
		c.texts, c.size = make(map[textID]string), 0
	}
	c.texts[id] = text
	c.size += size
}
