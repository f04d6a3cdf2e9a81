package jsvalue

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/dop251/goja"
)

// MaxDepth limits the nesting of data, because reading it is recursive.
const MaxDepth = 100

// A jsonParser reads a valid JSON text of bounded depth. Primitive values get the engine's value too.
type jsonParser struct {
	text    string
	at      int
	js      *goja.Runtime // only for plain values, which belong to no runtime
	lengths []int32       // of the lists and objects that are still to come

	missing *bool              // only for ParseTracked
	texts   map[string]Value   // only for ParseShared
	shapes  map[string]*Object // only for ParseShared
}

// ParseTracked parses valid JSON for one request. Its objects note which properties are read, and set
// missing if the text is a record that lacks one.
func ParseTracked(text string, missing *bool) Value {
	p := jsonParser{text: text, js: new(goja.Runtime), lengths: lengthsIn(text), missing: missing}
	return p.next()
}

// ParseShared parses valid JSON into values that all runtimes can read at once. Equal strings, and the
// keys of similar objects, are stored once.
func ParseShared(text string) Value {
	p := jsonParser{text: text, js: new(goja.Runtime), lengths: lengthsIn(text), texts: make(map[string]Value), shapes: make(map[string]*Object)}
	return p.next()
}

// lengthsIn returns the number of members of each list and object, at least 1, in the order in which
// they begin. Slices that grow while they are filled would take five times the memory.
func lengthsIn(text string) (lengths []int32) {
	var open []int // positions in lengths
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = ClosingQuote(text, i)
		case '[', '{':
			open, lengths = append(open, len(lengths)), append(lengths, 1)
		case ',':
			lengths[open[len(open)-1]]++
		case ']', '}':
			open = open[:len(open)-1]
		}
	}
	return lengths
}

// ClosingQuote returns the end of the string that begins at a position.
func ClosingQuote(text string, at int) int {
	for {
		at += 1 + strings.IndexByte(text[at+1:], '"')
		if backslashes := at - len(strings.TrimRight(text[:at], `\`)); backslashes%2 == 0 {
			return at
		}
	}
}

// open skips the bracket that begins a list or an object, and returns its length.
func (p *jsonParser) open() int32 {
	length := p.lengths[0]
	p.at, p.lengths = p.at+1, p.lengths[1:]
	return length
}

func (p *jsonParser) space() {
	for p.at < len(p.text) && strings.IndexByte(" \t\r\n", p.text[p.at]) >= 0 {
		p.at++
	}
}

// take skips white space and the next character if it is c, and reports whether it was.
func (p *jsonParser) take(c byte) bool {
	p.space()
	if p.text[p.at] != c {
		return false
	}
	p.at++
	return true
}

func (p *jsonParser) next() Value {
	p.space()
	switch p.text[p.at] {
	case '{':
		return p.object()
	case '[':
		return p.list()
	case '"':
		s := p.string()
		if p.texts != nil {
			return p.sharedText(s)
		}
		return Value{Kind: KindText, Text: s, Ref: p.js.ToValue(s)}
	case 't', 'f':
		isTrue := p.text[p.at] == 't'
		p.at += len(strconv.FormatBool(isTrue))
		v := Boolean(isTrue)
		v.Ref = p.js.ToValue(isTrue)
		return v
	case 'n':
		p.at += len("null")
		return Value{Kind: KindNull, Ref: goja.Null()}
	}
	start := p.at
	for p.at < len(p.text) && strings.IndexByte("+-.0123456789Ee", p.text[p.at]) >= 0 {
		p.at++
	}
	n, _ := strconv.ParseFloat(p.text[start:p.at], 64) // beyond the range it is infinite, as in JavaScript
	return Value{Kind: KindNumber, Number: n, Ref: p.js.ToValue(n)}
}

// maxCopied is the length up to which strings are copied. A decision that is kept, with the name of a
// cluster or a rule, must not keep the whole body.
const maxCopied = 1 << 10

func (p *jsonParser) string() string {
	start := p.at + 1
	p.at = ClosingQuote(p.text, p.at) + 1
	escaped := strings.Contains(p.text[start:p.at], `\`)
	if size := p.at - 1 - start; !escaped && size <= maxCopied {
		return strings.Clone(p.text[start : p.at-1])
	} else if !escaped {
		return p.text[start : p.at-1]
	}
	var s string
	_ = json.Unmarshal([]byte(p.text[start-1:p.at]), &s) // it is valid
	return s
}

func (p *jsonParser) list() Value {
	l := &List{Items: make([]Value, 0, p.open())}
	for !p.take(']') {
		p.take(',')
		l.Items = append(l.Items, p.next())
	}
	return Value{Kind: KindList, Ref: l}
}

// object reads an object. Of equal keys, the last one counts.
func (p *jsonParser) object() Value {
	length := p.open()
	r := &Object{Keys: make([]string, 0, length), Values: make([]Value, 0, length)}
	for !p.take('}') {
		p.take(',')
		p.space()
		key := p.string()
		p.take(':')
		v := p.next()
		if i, again := r.Find(key); again {
			r.Values[i] = v
			continue
		}
		r.Keys, r.Values = append(r.Keys, key), append(r.Values, v)
		if r.Index != nil {
			r.Index[key] = len(r.Keys) - 1
		} else {
			r.Indexed()
		}
	}
	if slices.ContainsFunc(r.Keys, IsArrayIndex) {
		r.sort()
	}
	if p.shapes != nil {
		p.shareKeys(r)
	} else {
		r.reads = &partsRead{of: make([]bool, len(r.Keys)), missing: p.missing}
	}
	return Value{Kind: KindObject, Ref: r}
}

// sharedText returns the one copy of a string. The engine inspects the characters of a string when it is
// first used, which must happen before runtimes share it.
func (p *jsonParser) sharedText(s string) Value {
	if v, ok := p.texts[s]; ok {
		return v
	}
	s = strings.Clone(s)
	shared := p.js.ToValue(s)
	shared.(goja.String).Length()
	v := Value{Kind: KindText, Text: s, Ref: shared}
	p.texts[s] = v
	return v
}

// shareKeys replaces the keys of an object by those of the first object that has the same ones.
func (p *jsonParser) shareKeys(r *Object) {
	var all strings.Builder
	for _, key := range r.Keys {
		all.WriteString(strconv.Itoa(len(key)) + ":" + key)
	}
	if first, ok := p.shapes[all.String()]; ok {
		r.Keys, r.Index = first.Keys, first.Index
		return
	}
	for i, key := range r.Keys {
		r.Keys[i] = p.sharedText(key).Text
	}
	p.shapes[all.String()] = r.Indexed()
}
