package pattern

import (
	"cmp"
	"slices"
	"unicode"

	"github.com/dlclark/regexp2/v2/syntax"
)

// A set holds characters as ranges, which are in order and do not touch. It is never changed.
type set []span

type span struct{ first, last rune }

// ECMA-262, sections 12.2 and 12.3.
const (
	whiteSpace = "\t\v\f \u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u205f\u3000\ufeff"
	lineEnds   = "\n\r\u2028\u2029"
)

func setOf(characters string) (s set) {
	for _, c := range characters {
		s = append(s, span{c, c})
	}
	return s.merged()
}

// merged makes a set of any ranges, in place.
func (s set) merged() set {
	slices.SortFunc(s, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	result := s[:0]
	for _, r := range s {
		result = result.with(r)
	}
	return result
}

// with appends a range that does not begin before the last one, to a set that is being built.
func (s set) with(r span) set {
	if n := len(s) - 1; n >= 0 && r.first <= s[n].last+1 {
		s[n].last = max(s[n].last, r.last)
		return s
	}
	return append(s, r)
}

func (s set) inverse() (others set) {
	next := rune(0)
	for _, r := range s {
		if r.first > next {
			others = append(others, span{next, r.first - 1})
		}
		next = r.last + 1
	}
	if next <= unicode.MaxRune {
		others = append(others, span{next, unicode.MaxRune})
	}
	return others
}

func (s set) without(other set) set { return append(s.inverse(), other...).merged().inverse() }

func (s set) has(c rune) bool {
	i, _ := slices.BinarySearchFunc(s, c, func(r span, c rune) int { return cmp.Compare(r.last, c) })
	return i < len(s) && s[i].first <= c
}

// single returns the only character of a set; false if it has none or more.
func (s set) single() (rune, bool) {
	if len(s) != 1 || s[0].first != s[0].last {
		return 0, false
	}
	return s[0].first, true
}

// withOtherCases adds the characters that the flag i takes for the same (Canonicalize in ECMA-262, section
// 22.2.2.7.3). Without the flag u those are fewer: k does not match the Kelvin sign.
func (s set) withOtherCases(hasU bool) set {
	rules := syntax.ECMAScript
	if hasU {
		rules |= syntax.Unicode
	}
	all, lastCased := slices.Clone(s), rune(unicode.CaseRanges[len(unicode.CaseRanges)-1].Hi)
	for _, r := range s {
		for c := r.first; c <= min(r.last, lastCased); c++ {
			for other := unicode.SimpleFold(c); other != c; other = unicode.SimpleFold(other) {
				if !s.has(other) && syntax.IsCaseEquivalent(c, other, rules) {
					all = append(all, span{other, other})
				}
			}
		}
	}
	return all.merged()
}
