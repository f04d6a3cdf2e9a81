// Package fieldpath reads and writes the names of fields in JSON, such as items[].id.
package fieldpath

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// A Path leads from the top of a JSON value to the values inside it. An empty one is the whole value.
type Path []Step

// All is the text of the path that names every field.
const All = "*"

// A Step leads into an object or a list.
type Step struct {
	Kind  Kind
	Key   string // of a Member
	Index int    // of an Item in a given value; the text of a path has none
}

// Kind says which values a step leads to.
type Kind uint8

// The kinds of steps.
const (
	Member Kind = iota // the value of one key: name, or ["any text"]
	Item               // the items of a list: []
	Any                // all members and items: *
)

// Parse reads a path that [Path.String] may have written. The error says how to correct it.
func Parse(text string) (Path, error) {
	if strings.HasPrefix(text, "$.") || strings.HasPrefix(text, "$[") || strings.HasPrefix(text, "/") {
		return nil, errors.New("begin with the first key, as in items[].id")
	}
	var path Path
	for rest := text; rest != "" || path == nil; {
		step, after, err := parseStep(rest, path == nil)
		if err != nil {
			return nil, err
		}
		path, rest = append(path, step), after
	}
	return path, nil
}

func parseStep(text string, first bool) (step Step, rest string, err error) {
	if inside, ok := strings.CutPrefix(text, "["); ok {
		return parseBrackets(inside)
	}
	if !first {
		var dot bool
		if text, dot = strings.CutPrefix(text, "."); !dot {
			return Step{}, "", errors.New("a dot is missing after ]")
		}
	}
	key := text[:strings.IndexAny(text+".", ".[")]
	switch {
	case key == All:
		return Step{Kind: Any}, text[len(key):], nil
	case key == "":
		return Step{}, "", errors.New("a key is missing; write a path such as items[].id")
	case strings.Contains(key, "*"):
		return Step{}, "", errors.New("* stands only for one whole key, as in users.*.id")
	case !isPlain(key):
		return Step{}, "", fmt.Errorf("list each path by itself, and write a key with such characters as [%.64q]", key)
	}
	return Step{Key: key}, text[len(key):], nil
}

// parseBrackets reads the step that follows an opening bracket.
func parseBrackets(text string) (step Step, rest string, err error) {
	if rest, ok := strings.CutPrefix(text, "]"); ok {
		return Step{Kind: Item}, rest, nil
	}
	quoted, _ := strconv.QuotedPrefix(text) // empty after an error
	rest, closed := strings.CutPrefix(text[len(quoted):], "]")
	if !closed || quoted[0] != '"' {
		return Step{}, "", errors.New(`write [] for the items of a list, or a key in double quotes, as in ["a.b"]`)
	}
	key, err := strconv.Unquote(quoted)
	return Step{Key: key}, rest, err
}

// isPlain reports whether a key needs no quotes.
func isPlain(key string) bool {
	return key != "" && key != "$" && key[0] != '/' && !strings.ContainsFunc(key, func(r rune) bool {
		return strings.ContainsRune(` .,[]*"`, r) || !unicode.IsPrint(r) || r == unicode.ReplacementChar
	})
}

// String returns the text of the path, which has no control characters.
func (p Path) String() string { return string(p.AppendTo(nil)) }

// AppendTo appends the result of String.
func (p Path) AppendTo(text []byte) []byte {
	for i, step := range p {
		switch {
		case step.Kind == Item:
			text = append(text, "[]"...)
		case step.Kind == Member && !isPlain(step.Key):
			text = append(strconv.AppendQuote(append(text, '['), step.Key), ']')
		default:
			if i > 0 {
				text = append(text, '.')
			}
			if text = append(text, step.Key...); step.Kind == Any {
				text = append(text, '*')
			}
		}
	}
	return text
}

// Matches reports whether p names the value at the given place.
func (p Path) Matches(place Path) bool {
	return slices.EqualFunc(p, place, func(mine, other Step) bool {
		return mine.Kind == Any || mine.Kind == other.Kind && mine.Key == other.Key
	})
}
