package pattern

import (
	"strings"
	"sync"
	"unicode"

	"github.com/dlclark/regexp2/v2/syntax"
)

//nolint:gochecknoglobals // immutable tables, each computed at its first use
var properties sync.Map // of sets, by their names

// propertySet returns the characters of \p{name}; false if JavaScript has no such property. regexp2 knows the
// valid names, and the properties that Go lacks, such as Emoji.
func propertySet(name string) (set, bool) {
	if s, ok := properties.Load(name); ok {
		return s.(set), true
	}
	tree, err := syntax.Parse(`\p{`+name+`}`, syntax.ParseOptions{RegexOptions: syntax.ECMAScript | syntax.Unicode})
	if err != nil {
		return nil, false
	}
	var s set
	if table := tableOf(name); table != nil {
		s = setOfTable(table)
	} else {
		s = setWhere(membersOf(tree.Root))
	}
	properties.Store(name, s)
	return s, true
}

// tableOf returns Go's table for a valid name; nil if it has none. That is much faster than setWhere.
func tableOf(name string) *unicode.RangeTable {
	switch property, value, _ := strings.Cut(name, "="); property {
	case "Script", "sc":
		return unicode.Scripts[value]
	case "General_Category", "gc":
		name = value
	}
	if short, ok := unicode.CategoryAliases[name]; ok {
		name = short
	}
	if table := unicode.Categories[name]; table != nil {
		return table
	}
	return unicode.Properties[name]
}

func setOfTable(table *unicode.RangeTable) (s set) {
	add := func(first, last, stride rune) {
		for ; stride > 1 && first < last; first += stride {
			s = s.with(span{first, first})
		}
		s = s.with(span{first, last})
	}
	for _, r := range table.R16 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	for _, r := range table.R32 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	return s
}

// membersOf returns the test for the one character that a tree of regexp2 matches.
func membersOf(n *syntax.RegexNode) func(rune) bool {
	switch {
	case len(n.Children) > 0:
		return membersOf(n.Children[0])
	case n.Set != nil:
		return n.Set.Contains
	}
	return func(c rune) bool { return n.T == syntax.NtOne && c == n.Ch }
}

// setWhere tests all characters. Where a plane is unassigned or private, they are alike, except for its last two.
func setWhere(isMember func(rune) bool) (s set) {
	for c := rune(0); c <= unicode.MaxRune; c++ {
		r := span{c, c}
		if isAlike := c >= 0x33500 && c < 0xe0000 || c >= 0xe1000; isAlike && c&0xffff < 0xfffe {
			r.last = c&^0xffff | 0xfffd
		}
		if isMember(c) {
			s = s.with(r)
		}
		c = r.last
	}
	return s
}
