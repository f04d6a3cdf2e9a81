package pattern

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync/atomic"

	"github.com/dop251/goja"
	"github.com/dop251/goja/parser"
)

// A linear is a pattern for Go's matcher. That has no starting position, so it gets the rest of the text.
type linear struct {
	plain     *regexp.Regexp
	variants  [4]atomic.Pointer[regexp.Regexp] // see variant
	cost      int                              // steps for a character, at worst
	anchored  bool                             // matches only at the start of the text
	looksBack bool                             // has ^, \b or \B, which depend on the previous character
}

// stepsPerPoll take a millisecond or two at worst.
const stepsPerPoll = 1 << 17

var errNotLinear = errors.New("the pattern needs backtracking")

func compileLinear(source string, flags Flags) (*linear, error) {
	translated, err := translate(source, flags)
	if err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(translated, syntax.Perl)
	if err != nil {
		return nil, explain(err)
	}
	size := sizeOf(tree)
	if !size.fits(len(source)) {
		return nil, ErrTooLarge
	}
	plain, err := regexp.Compile(translated)
	if err != nil {
		return nil, explain(err)
	}
	return &linear{plain: plain, cost: size.steps(), anchored: isAnchored(tree), looksBack: looksBack(tree)}, nil
}

// translate converts JavaScript's syntax to Go's.
func translate(source string, flags Flags) (string, error) {
	translated, err := parser.TransformRegExp(invertClasses(source, flags), flags.DotAll, flags.Unicode)
	if _, incompatible := errors.AsType[parser.RegexpErrorIncompatible](err); incompatible || flags.Unicode && hasPropertyClass(source) {
		return "", errNotLinear
	}
	translated = strings.ReplaceAll(translated, "\x00-\U0001FFFF]", "\x00-\U0010FFFF]") // its [^] and [] end too early
	for _, letter := range []string{"i", "m", "s"} {
		if strings.Contains(flags.Letters, letter) {
			translated = "(?" + letter + ":" + translated + ")"
		}
	}
	return translated, err
}

// explain converts an error of Go's parser, which quotes the translation.
func explain(err error) error {
	invalid, ok := errors.AsType[*syntax.Error](err)
	switch {
	case !ok:
		return err
	case invalid.Code == syntax.ErrInvalidRepeatSize: // above 1,000
		return errNotLinear
	case invalid.Code == syntax.ErrLarge:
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
	l, offset := p.linear, from.At
	if l.looksBack && offset > 0 {
		offset--
	}
	matcher, err := l.variant(from.Sticky, offset < from.At)
	if err != nil {
		return nil, err
	}
	if ascii, ok := asciiOf(text); ok && l.isShort(len(ascii)-offset) {
		bounds = matcher.FindStringSubmatchIndex(ascii[offset:])
	} else {
		s.reader = reader{text: text, at: offset, end: text.Length(), pairs: p.Unicode, poll: s.Poll, cost: l.cost, spent: s.reader.spent}
		bounds = matcher.FindReaderSubmatchIndex(&s.reader)
	}
	if bounds != nil && matcher != l.plain {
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

// variant returns the matcher for a sticky search, or for a text whose first character is only context. Unless it
// is the plain one, its first group is the match.
func (l *linear) variant(sticky, context bool) (*regexp.Regexp, error) {
	kind := 0
	if sticky {
		kind |= 1
	}
	if context {
		kind |= 2
	}
	if kind == 0 {
		return l.plain, nil
	}
	if matcher := l.variants[kind].Load(); matcher != nil {
		return matcher, nil
	}
	opening := [...]string{1: `\A(`, 2: `(?s:.)(`, 3: `\A(?s:.)(`}[kind]
	matcher, err := regexp.Compile(opening + l.plain.String() + ")")
	if err != nil { // only for its size
		return nil, ErrTooLarge
	}
	l.variants[kind].Store(matcher)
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
