package pattern

import (
	"errors"
	"math"
	"slices"
	"strings"
	"unicode/utf16"
)

// A node is a part of a parsed pattern. The flags are already applied to it.
type node struct {
	kind     kind
	subs     []*node
	set      set    // of a character
	text     string // an assertion, the opening of a group, or the name in a backreference
	number   int    // in a backreference without a name
	min, max int    // of a repetition
	lazy     bool   // of a repetition
	anyCase  bool   // of a backreference
}

type kind int

const (
	character kind = iota
	sequence
	alternatives
	group
	repetition
	assertion
	backreference
)

const (
	unbounded = math.MaxInt32
	maxDepth  = 1000    // of groups
	maxRanges = 1 << 18 // in all sets, beyond four for each character of the source
)

// A parsed is a pattern as a tree.
type parsed struct {
	root  *node
	names []string // of the groups, by their numbers; "" for one without a name

	hasLookaround, hasBackreference, hasLineAnchor bool
	tellsLineEndsApart                             bool // a set has some of them, but not all
}

// A parser reads the grammar of ECMA-262, section 22.2.1, and without the flag u that of annex B.1.2.
type parser struct {
	parsed
	Flags         // as the enclosing groups modify them
	rest   []rune // code points with the flag u, and otherwise UTF-16 code units
	err    error
	depth  int
	ranges int // that the sets may still have

	groups     int      // in the whole pattern
	hasNames   bool     // in the whole pattern
	taken      []string // names of groups that can take part in a match together with the next one
	referenced []string // names in backreferences
}

func parse(source string, flags Flags) (*parsed, error) {
	p := parser{
		Flags: flags, rest: charactersOf(source, flags.Unicode), ranges: maxRanges + 4*len(source),
		names: []string{""},
	}
	p.groups, p.hasNames = countGroups(source)
	if p.root = p.disjunction(); len(p.rest) > 0 {
		p.fail("a ) closes no group")
	}
	for _, name := range p.referenced {
		if !slices.Contains(p.names, name) {
			p.fail(`\k does not name a group`)
		}
	}
	return &p.parsed, p.err
}

func charactersOf(source string, pairs bool) []rune {
	if pairs {
		return []rune(source)
	}
	units := make([]rune, 0, len(source))
	for _, unit := range utf16.Encode([]rune(source)) {
		units = append(units, rune(unit))
	}
	return units
}

// countGroups looks ahead, because the meaning of \2 and \k depends on groups that may come later.
func countGroups(source string) (count int, hasNames bool) {
	for ; source != ""; source = source[len(tokenIn(source)):] {
		isNamed := strings.HasPrefix(source, "(?<") && !strings.HasPrefix(source, "(?<=") && !strings.HasPrefix(source, "(?<!")
		if isNamed || source[0] == '(' && !strings.HasPrefix(source, "(?") {
			count, hasNames = count+1, hasNames || isNamed
		}
	}
	return count, hasNames
}

func (p *parser) disjunction() *node {
	n, outer := &node{kind: alternatives}, len(p.taken)
	var inner []string
	for more := true; more; more = p.skip("|") {
		n.subs = append(n.subs, p.alternative())
		inner, p.taken = append(inner, p.taken[outer:]...), p.taken[:outer]
	}
	p.taken = append(p.taken, inner...)
	return n
}

func (p *parser) alternative() *node {
	n := &node{kind: sequence}
	for len(p.rest) > 0 && !p.sees("|") && !p.sees(")") {
		n.subs = append(n.subs, p.term())
	}
	return n
}

func (p *parser) term() *node {
	for _, written := range []string{"^", "$", `\b`, `\B`} {
		if !p.skip(written) {
			continue
		}
		if p.Multiline && len(written) == 1 {
			written, p.hasLineAnchor = "(?m:"+written+")", true
		}
		return &node{kind: assertion, text: written}
	}
	for _, opening := range []string{"(?=", "(?!", "(?<=", "(?<!"} {
		if !p.skip(opening) {
			continue
		}
		p.hasLookaround = true
		if p.Unicode || strings.Contains(opening, "<") {
			return p.groupBody(opening)
		}
		return p.repeated(p.groupBody(opening))
	}
	return p.repeated(p.atom())
}

// repeated returns an atom with the quantifier that follows it, if one does.
func (p *parser) repeated(atom *node) *node {
	least, most, ok := p.quantifier()
	if !ok {
		return atom
	}
	if least > most {
		p.fail("the first number in {n,m} is greater than the second")
	}
	return &node{kind: repetition, subs: []*node{atom}, min: min(least, unbounded-1), max: most, lazy: p.skip("?")}
}

func (p *parser) quantifier() (least, most int, ok bool) {
	before := p.rest
	switch {
	case p.skip("*"):
		return 0, unbounded, true
	case p.skip("+"):
		return 1, unbounded, true
	case p.skip("?"):
		return 0, 1, true
	case !p.skip("{"):
		return 0, 0, false
	}
	least, digits := p.number(10, unbounded)
	if most = least; p.skip(",") {
		if most = unbounded; !p.sees("}") {
			most, _ = p.number(10, unbounded)
		}
	}
	if digits == 0 || !p.skip("}") {
		p.rest = before
		return 0, 0, false
	}
	return least, most, true
}

func (p *parser) atom() *node {
	if _, _, ok := p.quantifier(); ok {
		p.fail("a quantifier has nothing to repeat")
	}
	switch c := p.next(); c {
	case '(':
		return p.group()
	case '[':
		return p.character(p.class())
	case '.':
		if p.DotAll {
			return p.character(set{}.inverse())
		}
		return p.character(setOf(lineEnds).inverse())
	case '\\':
		if reference := p.backreference(); reference != nil {
			return reference
		}
		return p.character(p.setOf(p.escape(false)))
	default:
		return p.character(p.setOf(member{char: c}))
	}
}

func (p *parser) character(s set) *node {
	p.spend(s)
	p.tellsLineEndsApart = p.tellsLineEndsApart || strings.ContainsFunc(lineEnds, func(c rune) bool { return s.has(c) != s.has('\n') })
	return &node{kind: character, set: s}
}

// spend limits the size of the sets, since a short source such as \p{L} can stand for hundreds of ranges.
func (p *parser) spend(s set) {
	if p.ranges -= len(s); p.ranges < 0 {
		p.stop(ErrTooLarge)
	}
}

// group reads what follows an opening parenthesis.
func (p *parser) group() *node {
	name := ""
	if p.skip("?<") {
		if name = p.groupName(); slices.Contains(p.taken, name) {
			p.fail("two groups have the name " + name)
		}
		p.taken = append(p.taken, name)
	} else if p.skip("?") {
		defer func(outer Flags) { p.Flags = outer }(p.Flags)
		p.modifiers()
		return p.groupBody("(?:")
	}
	p.names = append(p.names, name)
	return p.groupBody("(")
}

// modifiers applies the letters in an opening such as (?i-m:, of which there may be none.
func (p *parser) modifiers() {
	seen := ""
	for c := p.next(); c != ':' || seen == "-"; c = p.next() {
		if !strings.ContainsRune("ims-", c) || strings.ContainsRune(seen, c) {
			p.fail("(? begins no known kind of group")
			return
		}
		switch on := !strings.Contains(seen, "-"); c {
		case 'i':
			p.IgnoreCase = on
		case 'm':
			p.Multiline = on
		case 's':
			p.DotAll = on
		}
		seen += string(c)
	}
}

func (p *parser) groupBody(opening string) *node {
	if p.depth++; p.depth > maxDepth {
		p.stop(ErrTooLarge)
	}
	n := &node{kind: group, text: opening, subs: []*node{p.disjunction()}}
	if p.depth--; !p.skip(")") {
		p.fail("a group has no closing )")
	}
	return n
}

// class reads what follows an opening bracket.
func (p *parser) class() set {
	negated := p.skip("^")
	var s set
	for len(p.rest) > 0 && !p.sees("]") {
		members := p.classRange()
		p.spend(members)
		s = append(s, members...)
	}
	if !p.skip("]") {
		p.fail("a class has no closing ]")
	}
	if negated {
		return s.merged().inverse()
	}
	return s.merged()
}

func (p *parser) classRange() set {
	first := p.classAtom()
	if p.sees("-]") || !p.skip("-") {
		return p.setOf(first)
	}
	last := p.classAtom()
	if first.isClass || last.isClass {
		return slices.Concat(p.setOf(first), setOf("-"), p.setOf(last))
	}
	if first.char > last.char {
		p.fail("a range in a class is out of order")
		return nil
	}
	return p.folded(set{{first.char, last.char}})
}

func (p *parser) classAtom() member {
	if p.skip(`\`) {
		return p.escape(true)
	}
	return member{char: p.next()}
}

// A member is a character, or a class escape such as \d.
type member struct {
	char    rune
	class   set
	isClass bool
}

func (p *parser) setOf(m member) set {
	if m.isClass {
		return m.class
	}
	return p.folded(set{{m.char, m.char}})
}

func (p *parser) folded(s set) set {
	if !p.IgnoreCase {
		return s
	}
	return s.withOtherCases(p.Unicode)
}

// next reads a character; 0 at the end.
func (p *parser) next() (c rune) {
	if len(p.rest) > 0 {
		c, p.rest = p.rest[0], p.rest[1:]
	}
	return c
}

// sees reports whether some ASCII text comes next.
func (p *parser) sees(text string) bool {
	for i := range len(text) {
		if i >= len(p.rest) || p.rest[i] != rune(text[i]) {
			return false
		}
	}
	return true
}

// skip is sees, and also reads the text.
func (p *parser) skip(text string) bool {
	seen := p.sees(text)
	if seen {
		p.rest = p.rest[len(text):]
	}
	return seen
}

// number reads up to so many digits. Its value is at most unbounded.
func (p *parser) number(base, most int) (value, digits int) {
	for ; digits < most && len(p.rest) > 0; digits++ {
		digit := strings.IndexRune("0123456789abcdefABCDEF", p.rest[0])
		if digit >= 16 {
			digit -= 6
		}
		if digit < 0 || digit >= base {
			break
		}
		value, p.rest = min(value*base+digit, unbounded), p.rest[1:]
	}
	return value, digits
}

func (p *parser) fail(reason string) { p.stop(errors.New(reason)) }

// stop keeps the first error, and drops the rest of the source, so that all loops end.
func (p *parser) stop(err error) {
	if p.rest = nil; p.err == nil {
		p.err = err
	}
}
