package pathprefix

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
)

// Spellings are the paths and the segments that a script's code has. The zero value has none.
type Spellings struct {
	literals []literal // sorted
	special  bool      // one of them has a capital or an escape
}

type literal struct {
	folded, text string // each begins with a slash
	isSegment    bool   // it matches only a whole one
}

// NewSpellings returns the spellings of paths, which begin with a slash, and of the names of segments.
func NewSpellings(paths, segments []string) (s Spellings) {
	for _, path := range paths {
		if path != "/" { // every path has it
			s.add(path, false)
		}
	}
	for _, name := range segments {
		s.add("/"+name, true)
	}
	slices.SortStableFunc(s.literals, func(a, b literal) int { return cmp.Or(cmp.Compare(a.folded, b.folded), cmp.Compare(a.text, b.text)) })
	s.literals = slices.Clip(slices.CompactFunc(s.literals, func(a, b literal) bool { return a.text == b.text }))
	return s
}

func (s *Spellings) add(text string, isSegment bool) {
	l := literal{text, text, isSegment}
	if !isPlain(text) {
		var folded []byte
		for rest := text; rest != ""; {
			c, size := firstFolded(rest)
			folded, rest = append(folded, c), rest[size:]
		}
		l.folded, s.special = string(folded), true
	}
	s.literals = append(s.literals, l)
}

// firstFolded is firstByte in lower case.
func firstFolded(path string) (c byte, size int) {
	if c, size = firstByte(path); 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return c, size
}

// MaxRespelled is the number of results after which [Spellings.Respell] stops. The caller has to refuse such a path.
const MaxRespelled = 24

// Respell returns a path as the script would spell it, if a part of it differs from a literal only by letter case,
// escapes or parameters. There is one result for each such part, and one for all of them. A path that is itself a
// literal has none.
func (s *Spellings) Respell(sent string) (others []string) {
	if len(s.literals) == 0 || !s.special && isPlain(sent) {
		return nil
	}
	path := sent
	if strings.Contains(sent, ";") {
		path = normalized(withoutParameters(sent))
	}
	add := func(other string) {
		if other != sent && !slices.Contains(others, other) {
			others = append(others, other)
		}
	}
	respelled, done := "", 0 // path[:done] with all parts replaced
	for start := range len(path) {
		if path[start] != '/' {
			continue
		}
		if len(others) >= MaxRespelled {
			return others
		}
		longest, longestEnd := "", 0
		for l, end := range s.matches(path, start) {
			switch text := l.text; {
			case text == sent && !l.isSegment:
				return nil
			case text != path[start:end]:
				add(path[:start] + text + path[end:])
				longest, longestEnd = text, end
			default:
				add(path)
			}
		}
		if longest != "" && start+1 >= done { // two literals may share a slash
			respelled, done = respelled+path[done:start+1]+longest[1:], longestEnd
		}
	}
	if done > 0 {
		add(respelled + path[done:])
	}
	return others
}

// isPlain reports whether a path has no capital, escape or parameter.
func isPlain(path string) bool {
	for i := range len(path) {
		if c := path[i]; 'A' <= c && c <= 'Z' || c == '%' || c == ';' {
			return false
		}
	}
	return true
}

// matches yields the literals that a path has at a slash, shortest first, with their ends. Except at the start of the
// path, a literal must end with a segment.
func (s *Spellings) matches(path string, start int) iter.Seq2[*literal, int] {
	return func(yield func(*literal, int) bool) {
		left := s.literals
		for end, depth := start, 0; end < len(path) && len(left) > 0; depth++ {
			c, size := firstFolded(path[end:])
			end += size
			left = left[sort.Search(len(left), func(i int) bool { return left[i].folded[depth] >= c }):]
			left = left[:sort.Search(len(left), func(i int) bool { return left[i].folded[depth] > c })]
			for ; len(left) > 0 && len(left[0].folded) == depth+1; left = left[1:] {
				if (start == 0 && !left[0].isSegment || c == '/' || end == len(path) || path[end] == '/') && !yield(&left[0], end) {
					return
				}
			}
		}
	}
}

// OddSpellings returns further spellings of two paths that differ only in letter case. Each is other with the wrong
// case in a letter next to the first difference.
func OddSpellings(sent, other string) (odd []string) {
	if len(sent) != len(other) || !strings.EqualFold(sent, other) || sent == other {
		return nil
	}
	at := 0
	for sent[at] == other[at] {
		at++
	}
	const lowerCase = 'a' - 'A'
	for _, i := range [...]int{at - 1, at + 1} {
		if i >= 0 && i < len(other) && 'a' <= other[i]|lowerCase && other[i]|lowerCase <= 'z' {
			odd = append(odd, other[:i]+string(rune(other[i]^lowerCase))+other[i+1:])
		}
	}
	return odd
}
