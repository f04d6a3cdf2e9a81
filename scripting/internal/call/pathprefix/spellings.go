package pathprefix

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
)

// Spellings are the paths that a script's code compares with that of a request. The zero value has none.
type Spellings struct {
	literals []literal // sorted
	special  bool      // one of them has a capital or an escape
}

type literal struct{ folded, text string }

// NewSpellings returns the spellings of texts that begin with a slash.
func NewSpellings(texts []string) (s Spellings) {
	for _, text := range texts {
		var folded []byte
		for rest := text; rest != ""; {
			c, size := firstFolded(rest)
			folded, rest = append(folded, c), rest[size:]
		}
		if text != "/" { // every path has it
			s.literals, s.special = append(s.literals, literal{string(folded), text}), s.special || string(folded) != text
		}
	}
	slices.SortFunc(s.literals, func(a, b literal) int { return cmp.Or(cmp.Compare(a.folded, b.folded), cmp.Compare(a.text, b.text)) })
	s.literals = slices.Compact(s.literals)
	return s
}

// firstFolded is firstByte in lower case.
func firstFolded(path string) (c byte, size int) {
	if c, size = firstByte(path); 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return c, size
}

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
		longest, longestEnd := "", 0
		for text, end := range s.matches(path, start) {
			switch {
			case text == sent:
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
func (s *Spellings) matches(path string, start int) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		left := s.literals
		for end, depth := start, 0; end < len(path) && len(left) > 0; depth++ {
			c, size := firstFolded(path[end:])
			end += size
			left = left[sort.Search(len(left), func(i int) bool { return left[i].folded[depth] >= c }):]
			left = left[:sort.Search(len(left), func(i int) bool { return left[i].folded[depth] > c })]
			for ; len(left) > 0 && len(left[0].folded) == depth+1; left = left[1:] {
				if (start == 0 || c == '/' || end == len(path) || path[end] == '/') && !yield(left[0].text, end) {
					return
				}
			}
		}
	}
}
