package pattern

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	jsparser "github.com/dop251/goja/parser"
)

// backreference reads what follows a backslash; nil if that is another escape.
func (p *parser) backreference() *node {
	n, before := &node{kind: backreference, anyCase: p.IgnoreCase}, p.rest
	if (p.Unicode || p.hasNames) && p.skip("k<") {
		n.text = p.groupName()
		p.referenced = append(p.referenced, n.text)
	} else if n.number, _ = p.number(10, unbounded); n.number == 0 || n.number > p.groups || before[0] == '0' {
		p.rest = before
		return nil
	}
	p.hasBackreference = true
	return n
}

// groupName reads a name and its closing >.
func (p *parser) groupName() string {
	var units []uint16
	for len(p.rest) > 0 && !p.sees(">") {
		c := p.next()
		if c == '\\' && p.skip("u") {
			c, _ = p.unicodeEscape(true)
		}
		units = appendUnits(units, c)
	}
	name := string(utf16.Decode(units))
	if !p.skip(">") || strings.Contains(name, `\`) || !jsparser.IsIdentifier(name) {
		p.fail("the name of a group is not an identifier")
	}
	return name
}

// escape reads what follows a backslash, except for assertions and backreferences.
func (p *parser) escape(inClass bool) member {
	if len(p.rest) == 0 {
		p.fail(`it ends with \`)
	}
	if class, ok := p.classEscape(); ok {
		return member{class: class, isClass: true}
	}
	before := p.rest
	if c, ok := p.characterEscape(inClass); ok || p.err != nil {
		return member{char: c}
	}
	p.rest = before
	if p.sees("c") && !p.Unicode {
		return member{char: '\\'}
	}
	// With the flag u, the standard also refuses needless escapes such as \-. Their meaning is evident.
	c := p.next()
	if p.Unicode && (unicode.IsLetter(c) || unicode.IsDigit(c)) || p.hasNames && c == 'k' {
		p.fail(fmt.Sprintf(`\%c begins no valid escape`, c))
	}
	return member{char: c}
}

func (p *parser) classEscape() (s set, ok bool) {
	if len(p.rest) == 0 {
		return nil, false
	}
	letter := p.rest[0]
	switch {
	case p.skip("d"), p.skip("D"):
		s = set{{'0', '9'}}
	case p.skip("s"), p.skip("S"):
		s = setOf(whiteSpace + lineEnds)
	case p.skip("w"), p.skip("W"):
		s = p.folded(set{{'0', '9'}, {'A', 'Z'}, {'_', '_'}, {'a', 'z'}})
	case p.Unicode && p.skip("p{"):
		return p.folded(p.property()), true
	case p.Unicode && p.skip("P{"):
		return p.folded(p.property().inverse()), true
	default:
		return nil, false
	}
	if unicode.IsUpper(letter) {
		return s.inverse(), true
	}
	return s, true
}

// property reads the name of a Unicode property and its closing brace.
func (p *parser) property() set {
	end := slices.Index(p.rest, '}')
	if end < 0 {
		p.fail(`\p{ has no closing }`)
		return nil
	}
	name := string(p.rest[:end])
	p.rest = p.rest[end+1:]
	s, ok := propertySet(name)
	if !ok {
		p.fail(fmt.Sprintf("%.40q is not a Unicode property", name))
	}
	return s
}

// characterEscape returns false if the escape stands for its own character, or is invalid.
func (p *parser) characterEscape(inClass bool) (rune, bool) {
	before := p.rest
	switch c := p.next(); c {
	case 'b', 'f', 'n', 'r', 't', 'v':
		return rune("\b\f\n\r\t\v"[strings.IndexRune("bfnrtv", c)]), true
	case 'c':
		c = p.next()
		isLetter := c < utf8.RuneSelf && unicode.IsLetter(c)
		return c % 32, isLetter || inClass && !p.Unicode && strings.ContainsRune("0123456789_", c)
	case 'x':
		value, digits := p.number(16, 2)
		return rune(value), digits == 2
	case 'u':
		return p.unicodeEscape(p.Unicode)
	case '0', '1', '2', '3', '4', '5', '6', '7':
		if p.Unicode {
			_, digits := p.number(10, 1)
			return 0, c == '0' && digits == 0
		}
		p.rest = before
		value, _ := p.number(8, 3-int(c-'0')/4) // up to \377
		return rune(value), true
	}
	return 0, false
}

// unicodeEscape reads what follows \u. With pairs, that can be a code point in braces, or two surrogates.
func (p *parser) unicodeEscape(pairs bool) (rune, bool) {
	if pairs && p.skip("{") {
		value, digits := p.number(16, unbounded)
		if digits == 0 || value > unicode.MaxRune || !p.skip("}") {
			return 0, false
		}
		return rune(value), true
	}
	high, digits := p.number(16, 4)
	if digits < 4 {
		return 0, false
	}
	before := p.rest
	if pairs && p.skip(`\u`) {
		low, _ := p.number(16, 4)
		if c := utf16.DecodeRune(rune(high), rune(low)); c != utf8.RuneError {
			return c, true
		}
	}
	p.rest = before
	return rune(high), true
}
