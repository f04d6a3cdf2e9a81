package datetext

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// A token is a number, a word, white space, a comment in parentheses or one other character. It is empty at the
// end of the text.
type token string

// tokens is the unread part of a text.
type tokens struct{ rest string }

func (t *tokens) next() token {
	first := t.peek()
	t.rest = t.rest[len(first):]
	return first
}

// skip reads a symbol if it is the next token.
func (t *tokens) skip(symbol string) (skipped bool) {
	t.rest, skipped = strings.CutPrefix(t.rest, symbol)
	return skipped
}

func (t *tokens) peek() token {
	c, width := utf8.DecodeRuneInString(t.rest)
	for _, belongs := range []func(rune) bool{isDigit, isSpace, isLetter} {
		if belongs(c) {
			return token(strings.TrimSuffix(t.rest, strings.TrimLeftFunc(t.rest, belongs)))
		}
	}
	if c == '(' {
		width = commentLength(t.rest)
	}
	return token(t.rest[:width])
}

func commentLength(text string) int {
	depth := 0
	for i, c := range text {
		switch c {
		case '(':
			depth++
		case ')':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
	return len(text)
}

func isDigit(c rune) bool { return c >= '0' && c <= '9' }
func isSpace(c rune) bool {
	return strings.ContainsRune("\t\n\v\f\r\ufeff", c) || unicode.Is(unicode.Zs, c)
}
func isLetter(c rune) bool { return c >= 'A' && !isSpace(c) }

func (t token) is(class func(rune) bool) bool {
	c, _ := utf8.DecodeRuneInString(string(t))
	return t != "" && class(c)
}

func (t token) isSign() bool { return t == "+" || t == "-" }

// number returns the value of the first nine significant digits.
func (t token) number() int {
	digits := strings.TrimLeft(string(t), "0")
	return number(digits[:min(len(digits), 9)])
}
