// Package pattern compiles and runs the regular expressions of scripts. It uses the same matchers as goja: Go's
// regexp, which takes linear time, and regexp2 for patterns that need backtracking. goja's own use of them does
// not suit a proxy. It cannot stop a search, backtracks whenever a search does not begin at position 0, and
// reports "no match" when regexp2 gives up.
package pattern

import (
	"errors"
	"fmt"
	"strings"
)

// A Pattern is a compiled regular expression. It is safe for concurrent use.
type Pattern struct {
	Flags
	Source string
	Names  []string // of the groups, by their numbers; nil if none has a name

	linear       *linear // nil if the pattern needs backtracking
	backtracking backtracking
}

// Flags are the flags of a regular expression.
type Flags struct {
	Global, IgnoreCase, Multiline, DotAll, Unicode, Sticky bool
	Letters                                                string // as they were written
}

// Resumes reports whether a search begins at lastIndex.
func (f *Flags) Resumes() bool { return f.Global || f.Sticky }

// ErrTooLarge is the error for a valid pattern whose matcher would take too much memory.
var ErrTooLarge = errors.New("the regular expression is too large: use smaller counts in {n,m} and fewer groups, or divide it")

func compile(source, letters string) (*Pattern, error) {
	flags, err := parseFlags(letters)
	if err != nil {
		return nil, err
	}
	p := &Pattern{Flags: flags, Source: source}
	var plain string
	if plain, p.Names, err = numberGroups(spellSurrogates(source, flags.Unicode)); err == nil {
		p.linear, err = compileLinear(plain, flags)
	}
	if errors.Is(err, errNotLinear) {
		p.backtracking, err = compileBacktracking(plain, flags)
	}
	switch {
	case errors.Is(err, ErrTooLarge):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("invalid regular expression /%.100s/: %w", source, err)
	}
	return p, nil
}

func parseFlags(letters string) (Flags, error) {
	for i, letter := range letters {
		if !strings.ContainsRune("gimsuy", letter) || strings.ContainsRune(letters[:i], letter) {
			return Flags{}, fmt.Errorf("invalid flags %.20q of a regular expression: use g, i, m, s, u and y, each at most once", letters)
		}
	}
	has := func(letter string) bool { return strings.Contains(letters, letter) }
	return Flags{
		Global: has("g"), IgnoreCase: has("i"), Multiline: has("m"), DotAll: has("s"), Unicode: has("u"), Sticky: has("y"),
		Letters: letters,
	}, nil
}
