package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/dop251/goja"
	"github.com/dop251/goja/parser"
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
	source := edit(p.Source, tokenIn, func(token, _ string) (string, int) {
		if token == "/" {
			return `\/`, 0
		}
		return token, 0
	})
	return edit(source, charIn, func(char, _ string) (string, int) {
		if c, _ := utf8.DecodeLastRuneInString(char); strings.ContainsRune("\n\r\u2028\u2029", c) {
			return strings.Trim(strconv.QuoteRuneToASCII(c), "'"), 0
		}
		return char, 0
	})
}

// spellSurrogates makes a character above U+FFFF one character with the flag u, and two without it.
func spellSurrogates(source string, pairs bool) string {
	return edit(source, charIn, func(char, rest string) (string, int) {
		if c, _ := utf8.DecodeLastRuneInString(char); !pairs && utf16.RuneLen(c) == 2 {
			high, low := utf16.EncodeRune(c)
			return fmt.Sprintf(`\u%04x\u%04x`, high, low), 0
		}
		const pair = len(`d83d\ude00`)
		if pairs && char == `\u` && len(rest) >= pair && rest[4:6] == `\u` {
			high, _ := strconv.ParseUint(rest[:4], 16, 16) // 0 is no surrogate
			low, _ := strconv.ParseUint(rest[6:pair], 16, 16)
			if c := utf16.DecodeRune(rune(high), rune(low)); c != utf8.RuneError {
				return string(c), pair
			}
		}
		return char, 0
	})
}

// numberGroups removes the names of groups, and returns them. goja's translation refuses names such as userId.
func numberGroups(source string) (plain string, names []string, err error) {
	names = []string{""}
	plain = edit(source, tokenIn, func(token, rest string) (string, int) {
		if token != "(" || strings.HasPrefix(rest, "?<=") || strings.HasPrefix(rest, "?<!") {
			return token, 0
		}
		if name := nameAfter("?<", rest); name != "" {
			names = append(names, name)
			return token, len("?<>") + len(name)
		}
		if strings.HasPrefix(rest, "?<") {
			err = errors.New("the name of a group is not an identifier")
		} else if !strings.HasPrefix(rest, "?") {
			names = append(names, "")
		}
		return token, 0
	})
	if plain == source {
		return source, nil, err
	}
	plain = edit(plain, tokenIn, func(token, rest string) (string, int) {
		if token != `\k` {
			return token, 0
		}
		name := nameAfter("<", rest)
		if number := slices.Index(names, name); number > 0 {
			return fmt.Sprintf(`(?:\%d)`, number), len("<>") + len(name)
		}
		err = errors.New(`\k does not name a group`)
		return token, 0
	})
	return plain, names, err
}

// nameAfter returns the identifier between the opening of a text and ">"; "" if there is none.
func nameAfter(opening, text string) string {
	text, opened := strings.CutPrefix(text, opening)
	end := strings.IndexFunc(text, func(c rune) bool { return !unicode.In(c, unicode.L, unicode.M, unicode.N) && c != '_' && c != '$' })
	if !opened || end < 0 || text[end] != '>' || !parser.IsIdentifier(text[:end]) {
		return ""
	}
	return text[:end]
}

// invertClasses rewrites the classes that contain \S, which goja's translation refuses. Such a class is known
// by the white space that it does not list: [^\S\n] is all white space except \n.
func invertClasses(source string, flags Flags) string {
	return edit(source, tokenIn, func(token, _ string) (string, int) {
		members, isClass := strings.CutPrefix(token, "[")
		if !isClass || !strings.Contains(members, `\S`) {
			return token, 0
		}
		members, negated := strings.CutPrefix(members, "^")
		others := strings.NewReplacer(`\\`, `\\`, `\S`, `\d`).Replace(members)
		unlisted, ok := spaceIn("[^"+others, flags)
		switch {
		case !ok || others == members:
			return token, 0
		case negated:
			return "[" + unlisted + "]", 0
		}
		return "[^" + unlisted + "]", 0
	})
}

// spaceIn returns the white space that a class matches; false if the class is invalid.
func spaceIn(class string, flags Flags) (string, bool) {
	translated, err := parser.TransformRegExp(class, false, flags.Unicode)
	if err != nil {
		return "", false
	}
	matcher, err := regexp.Compile(translated)
	if err != nil {
		return "", false
	}
	return strings.Join(matcher.FindAllString(parser.WhitespaceChars, -1), ""), true
}

// hasPropertyClass reports whether a source has \p or \P, which goja's translation reads as plain letters.
func hasPropertyClass(source string) bool {
	return strings.Contains(strings.ToLower(strings.ReplaceAll(source, `\\`, "")), `\p{`)
}

// edit divides a source into parts, and joins their replacements. replace also returns how many bytes of the
// rest it has used.
func edit(source string, first func(string) string, replace func(part, rest string) (string, int)) string {
	var edited strings.Builder
	edited.Grow(len(source))
	for source != "" {
		part := first(source)
		replacement, used := replace(part, source[len(part):])
		edited.WriteString(replacement)
		source = source[len(part)+used:]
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
