package pattern

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf16"

	"github.com/dlclark/regexp2/v2"
	"github.com/dop251/goja"
)

const (
	clockPeriod = 5 * time.Millisecond // regexp2's default would round 100 ms up to 200 ms
	maxStack    = 1 << 20              // integers
)

var errStack = errors.New("the text is too long for this regular expression, which needs backtracking: check its length first")

//nolint:gochecknoglobals // guards regexp2's package variable
var setClockPeriod = sync.OnceFunc(func() { regexp2.SetTimeoutCheckPeriod(clockPeriod) })

// A backtracking is a pattern for regexp2.
type backtracking struct {
	plain  *regexp2.Regexp
	sticky func() (*regexp2.Regexp, error) // matches only where the search begins
}

func compileBacktracking(p *parsed, flags Flags) (backtracking, error) {
	setClockPeriod()
	source, options := p.written(writeBacktracking), regexp2.ECMAScript
	if flags.Unicode { // for the letter case in backreferences
		options |= regexp2.Unicode
	}
	stack := regexp2.OptionMaxBacktrackingStackSize(maxStack)
	plain, err := regexp2.Compile(source, options, stack)
	return backtracking{plain, sync.OnceValues(func() (*regexp2.Regexp, error) {
		return regexp2.Compile(`(?u:\G)(?:`+source+")", options, stack) // without u, \G would be a letter
	})}, err
}

// regexp2 takes two sets for the same if they differ only in their surrogates. So in its patterns and texts, the
// surrogates change places with code points that are not assigned.
const swapDistance = 0xd0000

func swapSurrogate(c rune) rune {
	if utf16.IsSurrogate(c) || utf16.IsSurrogate(c-swapDistance) {
		return c ^ swapDistance
	}
	return c
}

func writeBacktracking(b *strings.Builder, s set) {
	places := set{{firstSurrogate, lastSurrogate}, {firstSurrogate + swapDistance, lastSurrogate + swapDistance}}
	swapped := s.without(places)
	for _, r := range s.without(places.inverse()) {
		swapped = append(swapped, span{swapSurrogate(r.first), swapSurrogate(r.last)})
	}
	writeSet(b, swapped.merged(), `\u%x`)
}

func (s *Searcher) findBacktracking(p *Pattern, text goja.String, from Start) (bounds []int, err error) {
	shared := p.backtracking.plain
	if from.Sticky {
		if shared, err = p.backtracking.sticky(); err != nil {
			return nil, err
		}
	}
	d := s.decode(text, p.Unicode)
	matcher := *shared // shares all but its timeout
	s.Backtrack(func(limit time.Duration) bool {
		matcher.MatchTimeout = limit
		err = matcher.FindRunesMatches(d.runes, d.indexOf(from.At), func(match regexp2.MatchView) bool {
			bounds = d.boundsOf(match)
			return false
		})
		return err == nil || errors.Is(err, regexp2.ErrBacktrackingStackLimit)
	})
	if err != nil {
		return nil, errStack
	}
	return bounds, nil
}

// A decoded is a text in the form that regexp2 needs.
type decoded struct {
	text  goja.String
	pairs bool
	runes []rune

	indexes, positions []int // of the surrogate pairs, in runes and in text
}

// keptTexts are enough for a loop over the matches in a text that searches other texts too.
const keptTexts = 4

// decode keeps its result for the search for the next match. It replaces the shortest of the other texts, which
// costs least to decode again.
func (s *Searcher) decode(text goja.String, pairs bool) *decoded {
	for _, d := range s.decoded {
		if d.pairs == pairs && isSameText(d.text, text) {
			return d
		}
	}
	d := newDecoded(text, pairs)
	slices.SortFunc(s.decoded, func(a, b *decoded) int { return len(b.runes) - len(a.runes) })
	s.decoded = append(s.decoded[:min(len(s.decoded), keptTexts-1)], d)
	return d
}

func newDecoded(text goja.String, pairs bool) *decoded {
	d := &decoded{text: text, pairs: pairs}
	if ascii, ok := asciiOf(text); ok {
		d.runes = []rune(ascii)
		return d
	}
	d.runes = make([]rune, 0, text.Length())
	for at, end := 0, text.Length(); at < end; {
		c, width := charAt(text, at, pairs)
		if width == 2 {
			d.indexes, d.positions = append(d.indexes, len(d.runes)), append(d.positions, at)
		}
		d.runes, at = append(d.runes, swapSurrogate(c)), at+width
	}
	return d
}

func (d *decoded) boundsOf(match regexp2.MatchView) []int {
	bounds := make([]int, 0, 2*match.GroupCount())
	for group := range match.GroupCount() {
		if index, length, ok := match.GroupRange(group); ok {
			bounds = append(bounds, d.positionOf(index), d.positionOf(index+length))
		} else {
			bounds = append(bounds, -1, -1)
		}
	}
	return bounds
}

func (d *decoded) indexOf(position int) int {
	pairsBefore, _ := slices.BinarySearch(d.positions, position)
	return position - pairsBefore
}

func (d *decoded) positionOf(index int) int {
	pairsBefore, _ := slices.BinarySearch(d.indexes, index)
	return index + pairsBefore
}
