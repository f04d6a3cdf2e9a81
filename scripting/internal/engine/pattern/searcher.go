package pattern

import (
	"time"

	"github.com/dop251/goja"
)

// A Searcher runs the searches of one goroutine. Its functions stop a search by a panic.
type Searcher struct {
	Poll      func()        // is called before a search, and at short intervals during a linear one
	Backtrack func(Attempt) // repeats an attempt until it is done

	reader  reader
	decoded []*decoded
}

// An Attempt runs a backtracking search. That cannot poll, but gives up after a time on the clock.
type Attempt func(limit time.Duration) (done bool)

// A Start says where a search begins.
type Start struct {
	At     int
	Sticky bool // the match must begin there too
}

// Find returns the start and the end of the first match and of each group, in UTF-16 code units; nil if there
// is no match. A group that took no part has -1. After an error it is unknown whether there is a match.
func (s *Searcher) Find(p *Pattern, text goja.String, from Start) ([]int, error) {
	s.Poll()
	if text = flat(text); from.At > text.Length() {
		return nil, nil
	}
	if p.Unicode && from.At > 0 && p.Advance(text, from.At-1) > from.At { // inside a surrogate pair
		from.At--
	}
	if p.linear == nil {
		return s.findBacktracking(p, text, from)
	}
	return s.findLinear(p, text, from)
}

// Matches reports whether a pattern matches anywhere in a text.
func (s *Searcher) Matches(p *Pattern, text goja.String) (bool, error) {
	if p.linear != nil {
		if ascii, ok := p.linear.direct(flat(text), 0); ok {
			s.Poll()
			return p.linear.plain.MatchString(ascii), nil
		}
	}
	bounds, err := s.Find(p, text, Start{})
	return bounds != nil, err
}

// Release drops the texts of earlier searches.
func (s *Searcher) Release() { s.reader.text, s.decoded = nil, nil }
