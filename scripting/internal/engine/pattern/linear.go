package pattern

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync/atomic"

	"github.com/dop251/goja"
)

// A linear is a pattern for Go's matcher. That has no starting position, so it gets the rest of the text.
type linear struct {
	plain     *regexp.Regexp
	coded     string                                     // the pattern for a codedReader; "" if it needs none
	variants  [allVariants]atomic.Pointer[regexp.Regexp] // compiled at their first use
	cost      int                                        // steps for a character, at worst
	anchored  bool                                       // matches only at the start of the text
	hasLines  bool                                       // has ^ or $ with the flag m
	looksBack bool                                       // has ^, \b or \B, which depend on the previous character
}

// A variant is a set of the ways in which a search differs from the plain one.
type variant int

const (
	sticky       variant = 1 << iota
	afterContext         // the first character is only there for ^, \b and \B
	coded                // the text comes from a codedReader
	allVariants
)

// stepsPerPoll take a millisecond or two at worst.
const stepsPerPoll = 1 << 17

var errNotLinear = errors.New("the pattern needs backtracking")

func compileLinear(p *parsed, sourceLength int) (*linear, error) {
	if p.hasLookaround || p.hasBackreference {
		return nil, errNotLinear
	}
	translated := p.written(writeLinear)
	tree, err := syntax.Parse(translated, syntax.Perl)
	if err != nil {
		return nil, explain(err)
	}
	size := sizeOf(tree)
	if !size.fits(sourceLength) {
		return nil, ErrTooLarge
	}
	plain, err := regexp.Compile(translated)
	if err != nil {
		return nil, explain(err)
	}
	l := &linear{plain: plain, cost: size.steps(), anchored: isAnchored(tree), looksBack: looksBack(tree)}
	if l.hasLines = p.hasLineAnchor; l.hasLines && p.tellsLineEndsApart {
		l.coded = p.written(writeCoded)
	}
	return l, nil
}

func writeLinear(b *strings.Builder, s set) { writeSet(b, s, `\x{%x}`) }

// explain converts an error of Go's parser, which quotes the translation.
func explain(err error) error {
	invalid, ok := errors.AsType[*syntax.Error](err)
	switch {
	case !ok:
		return err
	case invalid.Code == syntax.ErrInvalidRepeatSize: // above 1,000
		return errNotLinear
	case invalid.Code == syntax.ErrLarge, invalid.Code == syntax.ErrNestingDepth:
		return ErrTooLarge
	}
	return errors.New(invalid.Code.String())
}

func (l *linear) isShort(length int) bool { return length <= stepsPerPoll/l.cost }

func (s *Searcher) findLinear(p *Pattern, text goja.String, from Start) ([]int, error) {
	l := p.linear
	if l.anchored && from.At > 0 {
		return nil, nil
	}
	ascii, isASCII := asciiOf(text)
	prefix, _ := l.plain.LiteralPrefix()
	if !isASCII || prefix == "" || l.anchored || from.Sticky {
		return s.run(p, text, from)
	}
	// A matcher with a reader cannot skip to the pattern's prefix, so this loop does. Its attempts could take
	// quadratic time, so together they may read the text only once.
	const setUp = 8 // characters that take as long as starting an attempt
	for budget := len(ascii) - from.At; budget > 0 && !l.isShort(len(ascii)-from.At); from.At++ {
		skipped := strings.Index(ascii[from.At:], prefix)
		if skipped < 0 {
			return nil, nil
		}
		from.At += skipped
		if bounds, err := s.run(p, text, Start{At: from.At, Sticky: true}); bounds != nil || err != nil {
			return bounds, err
		}
		budget -= s.reader.at - from.At + setUp
	}
	return s.run(p, text, from)
}

// run calls the matcher once.
func (s *Searcher) run(p *Pattern, text goja.String, from Start) (bounds []int, err error) {
	l, offset, v := p.linear, from.At, variant(0)
	if from.Sticky {
		v |= sticky
	}
	if l.looksBack && offset > 0 {
		offset, v = offset-1, v|afterContext
	}
	rest, isDirect := l.direct(text, offset)
	if !isDirect && l.coded != "" {
		v |= coded
	}
	matcher, err := l.matcher(v)
	if err != nil {
		return nil, err
	}
	if isDirect {
		bounds = matcher.FindStringSubmatchIndex(rest)
	} else {
		s.reader = reader{text: text, at: offset, end: text.Length(), pairs: p.Unicode, poll: s.Poll, cost: l.cost, spent: s.reader.spent}
		bounds = l.find(matcher, &s.reader)
	}
	if bounds != nil && v != 0 {
		bounds = bounds[2:]
	}
	clearStale(bounds)
	for i, bound := range bounds {
		if bound >= 0 {
			bounds[i] += offset
		}
	}
	return bounds, nil
}

// direct returns the rest of a text if the matcher can get it as a string, which is faster than a reader.
func (l *linear) direct(text goja.String, at int) (string, bool) {
	ascii, ok := asciiOf(text)
	if !ok || !l.isShort(len(ascii)-at) {
		return "", false
	}
	return ascii[at:], !l.hasLines || !strings.Contains(ascii[at:], "\r")
}

func (l *linear) find(matcher *regexp.Regexp, r *reader) []int {
	if l.coded == "" {
		r.oneLineEnd = l.hasLines
		return matcher.FindReaderSubmatchIndex(r)
	}
	bounds := matcher.FindReaderSubmatchIndex(codedReader{r, new(strings.Reader)})
	for i, bound := range bounds {
		if bound > 0 {
			bounds[i] /= codedWidth
		}
	}
	return bounds
}

// matcher returns a variant of the pattern. Unless it is the plain one, its first group is the match.
func (l *linear) matcher(v variant) (*regexp.Regexp, error) {
	if v == 0 {
		return l.plain, nil
	}
	if matcher := l.variants[v].Load(); matcher != nil {
		return matcher, nil
	}
	pattern, anyCharacter, opening := l.plain.String(), `(?s:.)`, ""
	if v&coded != 0 {
		pattern, anyCharacter = l.coded, anyCoded
	}
	if v&sticky != 0 {
		opening = `\A`
	} else if v&coded != 0 { // no match may begin inside a code
		opening = `\A` + anyCoded + "*?"
	}
	if v&afterContext != 0 {
		opening += anyCharacter
	}
	matcher, err := regexp.Compile(opening + "(" + pattern + ")")
	if err != nil { // only for its size
		return nil, ErrTooLarge
	}
	l.variants[v].Store(matcher)
	return matcher, nil
}

// clearStale clears the groups that begin before an earlier group. They are left from an earlier round of a
// repetition, which JavaScript forgets.
func clearStale(bounds []int) {
	for i, latest := 2, 0; i < len(bounds); i += 2 {
		if bounds[i] < latest {
			bounds[i], bounds[i+1] = -1, -1
		}
		latest = max(latest, bounds[i])
	}
}
