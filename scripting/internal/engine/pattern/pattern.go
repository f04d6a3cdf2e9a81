// Package pattern parses and runs the regular expressions of scripts. It has two matchers: Go's regexp, which
// takes linear time, and regexp2 for patterns that need backtracking. goja's own searches do not suit a proxy: they
// cannot be stopped, and can take exponential time for any pattern.
package pattern

import (
	"errors"
	"fmt"
	"slices"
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
	tree, err := parse(source, flags)
	if err == nil {
		p.linear, err = compileLinear(tree, len(source))
	}
	if errors.Is(err, errNotLinear) {
		p.backtracking, err = compileBacktracking(tree, flags)
	}
	if slices.Max(tree.names) != "" {
		p.Names = tree.names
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
