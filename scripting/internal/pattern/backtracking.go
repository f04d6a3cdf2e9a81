package pattern

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/dop251/goja"
)

// regexp2 cannot poll. It can only give up after a time on the clock, which also passes while the process is
// paused. So an attempt that gives up decides nothing: the search polls, and begins again unless that stops it.
const (
	attemptSlack = 20 * time.Millisecond // beyond the timeout, so that one attempt is enough on an idle machine
	clockPeriod  = 5 * time.Millisecond  // regexp2's default would round 100 ms up to 200 ms
	maxStack     = 1 << 20               // integers
)

var errStack = errors.New("the text is too long for this regular expression, which needs backtracking: check its length first")

//nolint:gochecknoglobals // guards regexp2's package variable
var setClockPeriod = sync.OnceFunc(func() { regexp2.SetTimeoutCheckPeriod(clockPeriod) })

func compileBacktracking(source string, flags Flags, timeout time.Duration) (*regexp2.Regexp, error) {
	setClockPeriod()
	options := regexp2.ECMAScript
	for option, set := range map[regexp2.RegexOptions]bool{
		regexp2.IgnoreCase: flags.IgnoreCase, regexp2.Multiline: flags.Multiline, regexp2.Singleline: flags.DotAll, regexp2.Unicode: flags.Unicode,
	} {
		if set {
			options |= option
		}
	}
	matcher, err := regexp2.Compile(spellBoundaries(source), options, regexp2.OptionMaxBacktrackingStackSize(maxStack))
	if err != nil {
		return nil, err
	}
	matcher.MatchTimeout = timeout + attemptSlack
	return matcher, nil
}

// spellBoundaries writes out \b and \B, for which regexp2 takes é as a part of a word.
func spellBoundaries(source string) string {
	return edit(source, tokenIn, func(token, _ string) (string, int) {
		switch token {
		case `\b`:
			return `(?:(?<=\w)(?!\w)|(?<!\w)(?=\w))`, 0
		case `\B`:
			return `(?:(?<=\w)(?=\w)|(?<!\w)(?!\w))`, 0
		}
		return token, 0
	})
}

func (s *Searcher) findBacktracking(p *Pattern, text goja.String, from Start) ([]int, error) {
	if s.decoded.pairs != p.Unicode || !isSameText(s.decoded.text, text) {
		s.decode(text, p.Unicode)
	}
	d := &s.decoded
	match, err := s.attempt(p.backtracking, d.runes, d.indexOf(from.At))
	if match == nil || from.Sticky && d.positionOf(match.RuneIndex) != from.At {
		return nil, err
	}
	bounds := make([]int, 0, 2*match.GroupCount())
	for _, group := range match.Groups() {
		if len(group.Captures) == 0 {
			bounds = append(bounds, -1, -1)
		} else {
			bounds = append(bounds, d.positionOf(group.RuneIndex), d.positionOf(group.RuneIndex+group.RuneLength))
		}
	}
	return bounds, nil
}

// attempt searches until it has a result, or is stopped.
func (s *Searcher) attempt(matcher *regexp2.Regexp, runes []rune, from int) (match *regexp2.Match, err error) {
	for {
		s.Backtrack(func() { match, err = matcher.FindRunesMatchStartingAt(runes, from) })
		switch {
		case err == nil:
			return match, nil
		case errors.Is(err, regexp2.ErrBacktrackingStackLimit):
			return nil, errStack
		}
		s.Poll()
	}
}

// A decoded is a text in the form that regexp2 needs. It is kept for the search for the next match.
type decoded struct {
	text  goja.String
	pairs bool
	runes []rune

	indexes, positions []int // of the surrogate pairs, in runes and in text
}

func (s *Searcher) decode(text goja.String, pairs bool) {
	d := decoded{text: text, pairs: pairs, runes: make([]rune, 0, min(text.Length(), stepsPerPoll))}
	for r := (reader{text: text, end: text.Length(), pairs: pairs, poll: s.Poll, cost: 1}); r.at < r.end; {
		c, width, _ := r.ReadRune()
		if width == 2 {
			d.indexes, d.positions = append(d.indexes, len(d.runes)), append(d.positions, r.at-width)
		}
		d.runes = append(d.runes, c)
	}
	s.decoded = d
}

func (d *decoded) indexOf(position int) int {
	pairsBefore, _ := slices.BinarySearch(d.positions, position)
	return position - pairsBefore
}

func (d *decoded) positionOf(index int) int {
	pairsBefore, _ := slices.BinarySearch(d.indexes, index)
	return index + pairsBefore
}
