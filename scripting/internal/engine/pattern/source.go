package pattern

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/dop251/goja"
)

// SourceOf converts a string of a script to the source of a pattern. A lone surrogate, which UTF-8 cannot
// hold, becomes an escape.
func SourceOf(text goja.String) string {
	if source := text.String(); !strings.ContainsRune(source, utf8.RuneError) {
		return source
	}
	var source []byte
	for at, escaped := 0, false; at < text.Length(); {
		c, width := charAt(text, at, true)
		switch {
		case !utf16.IsSurrogate(c):
			source = utf8.AppendRune(source, c)
		case escaped:
			source = fmt.Appendf(source, `u%04x`, c)
		default:
			source = fmt.Appendf(source, `\u%04x`, c)
		}
		at, escaped = at+width, c == '\\' && !escaped
	}
	return string(source)
}

// Literal returns the source as it would stand between two slashes.
func (p *Pattern) Literal() string {
	if p.Source == "" {
		return "(?:)"
	}
	source := edit(p.Source, tokenIn, func(token string) string {
		if token == "/" {
			return `\/`
		}
		return token
	})
	return edit(source, charIn, func(char string) string {
		if c, _ := utf8.DecodeLastRuneInString(char); strings.ContainsRune(lineEnds, c) {
			return strings.Trim(strconv.QuoteRuneToASCII(c), "'")
		}
		return char
	})
}

// edit divides a source into parts, and joins their replacements.
func edit(source string, first, replace func(string) string) string {
	var edited strings.Builder
	edited.Grow(len(source))
	for source != "" {
		part := first(source)
		edited.WriteString(replace(part))
		source = source[len(part):]
	}
	return edited.String()
}

// charIn returns the first character of a source, with its backslash.
func charIn(source string) string {
	rest := strings.TrimPrefix(source, `\`)
	_, width := utf8.DecodeRuneInString(rest)
	return source[:len(source)-len(rest)+width]
}

// tokenIn is charIn, but returns a class in brackets as a whole.
func tokenIn(source string) string {
	char := charIn(source)
	end := len(char)
	for source[0] == '[' && char != "]" && end < len(source) {
		char = charIn(source[end:])
		end += len(char)
	}
	return source[:end]
}
