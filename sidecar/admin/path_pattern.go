package admin

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// MatchPath reports whether a path matches a pattern, in which * stands for any text, also for none
// and for text with slashes.
func MatchPath(pattern, path string) bool {
	first, rest, wild := strings.Cut(pattern, "*")
	if !wild {
		return path == pattern
	}
	path, ok := strings.CutPrefix(path, first)
	if !ok {
		return false
	}
	for {
		part, next, more := strings.Cut(rest, "*")
		if !more {
			return strings.HasSuffix(path, part)
		}
		i := strings.Index(path, part)
		if i < 0 {
			return false
		}
		path, rest = path[i+len(part):], next
	}
}

// MatchSentPath reports whether a path matches a pattern as it was sent, or without its percent-encoding.
func MatchSentPath(pattern, sent string) bool {
	plain, err := url.PathUnescape(sent)
	return MatchPath(pattern, sent) || err == nil && MatchPath(pattern, plain)
}

// foreignWildcard matches the wildcards of regular expressions and route templates.
var foreignWildcard = regexp.MustCompile(`(\.|\\[dw]|\[[^]]+\])[*+]|\{[^/}]*\}|\B:\w+`)

// asPathPattern returns the pattern that one such as /pay/.* or /pay/{id} probably means.
func asPathPattern(pattern string) string {
	if !strings.ContainsAny(pattern, "*+{:") {
		return pattern
	}
	return foreignWildcard.ReplaceAllLiteralString(pattern, "*")
}

// CheckPathPattern returns an error if no path can match a pattern.
func CheckPathPattern(pattern string) error {
	switch {
	case pattern == "":
		return nil
	case pattern[0] != '/' && pattern[0] != '*':
		return fmt.Errorf("the path pattern %q does not begin with a slash; write one such as /pay/*", pattern)
	case strings.ContainsAny(pattern, "?#"):
		return errors.New("a path pattern has no query: only the path is compared, and * stands for any text")
	}
	return nil
}
