// Package excerpt prints the place of an error in a line of a user's file, and finds such lines in errors.
package excerpt

import (
	"strings"
	"unicode"
)

// width limits the excerpt of a long line, so that it fits on one line of a terminal.
const width = 100

// At returns the part of a line around a column, which counts characters from 1, and a second line
// with a caret below the column. Characters that could control the terminal are replaced.
func At(line string, column int) (excerpt, caret string) {
	text := []rune(strings.Map(printable, line))
	at := min(max(column-1, 0), len(text))
	if len(text) > width {
		start := max(0, min(at-width/2, len(text)-width))
		text, at = text[start:start+width], at-start
	}
	return string(text), strings.Repeat(" ", at) + "^"
}

// printable maps one character to one, so that the caret stays in place.
func printable(r rune) rune {
	switch {
	case r == '\t':
		return ' '
	case unicode.IsPrint(r):
		return r
	}
	return unicode.ReplacementChar
}
