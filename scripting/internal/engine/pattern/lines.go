package pattern

import "strings"

// Go's matcher finds the start and the end of a line only beside \n, and JavaScript has four line ends. So a search
// for such a position reads them all as \n. If its pattern tells them apart, it reads each as a code that begins and
// ends with \n, and the pattern expects the codes. That is slower.

// codeOf returns "" if a character is no line end.
func codeOf(c rune) string {
	switch c {
	case '\n':
		return "\n\r\r\n"
	case '\r':
		return "\n\r\n"
	case '\u2028':
		return "\n\u2028\n"
	case '\u2029':
		return "\n\u2029\n"
	}
	return ""
}

// anyCoded matches one character of a text with codes.
const anyCoded = `(?:[^\n]|\n[^\n]+\n)`

// writeCoded writes a set for a text with codes.
func writeCoded(b *strings.Builder, s set) {
	b.WriteString("(?:")
	writeLinear(b, s.without(setOf(lineEnds)))
	for _, c := range lineEnds {
		if s.has(c) {
			b.WriteString("|" + codeOf(c))
		}
	}
	b.WriteByte(')')
}

// codedWidth is the width that a codedReader reports for a code unit. The characters of a code share it.
const codedWidth = 8

// A codedReader replaces the line ends of a text by their codes.
type codedReader struct {
	*reader
	code *strings.Reader
}

func (r codedReader) ReadRune() (c rune, width int, err error) {
	if r.code.Len() == 0 {
		if c, width, err = r.reader.ReadRune(); codeOf(c) == "" {
			return c, width * codedWidth, err
		}
		r.code.Reset(codeOf(c))
	}
	if c, width, err = r.code.ReadRune(); r.code.Len() == 0 {
		width += codedWidth - int(r.code.Size())
	}
	return c, width, err
}
