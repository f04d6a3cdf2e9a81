package pattern

import (
	"fmt"
	"strings"
	"unicode"
)

// A writer writes a parsed pattern in the syntax that both matchers have. It spells out every set, so that neither
// matcher applies its own idea of a class or a flag.
type writer struct {
	strings.Builder
	names     []string
	character func(*strings.Builder, set)
}

func (p *parsed) written(character func(*strings.Builder, set)) string {
	w := writer{names: p.names, character: character}
	w.write(p.root)
	return w.String()
}

func (w *writer) write(n *node) {
	switch n.kind {
	case character:
		w.character(&w.Builder, n.set)
	case assertion:
		w.WriteString(n.text)
	case sequence, alternatives:
		for i, sub := range n.subs {
			if i > 0 && n.kind == alternatives {
				w.WriteByte('|')
			}
			w.write(sub)
		}
	case group:
		w.enclose(n.text, n.subs[0])
	case repetition:
		w.enclose("(?:", n.subs[0])
		w.WriteString(quantifierOf(n))
	case backreference:
		w.backreference(n)
	}
}

func (w *writer) enclose(opening string, n *node) {
	w.WriteString(opening)
	w.write(n)
	w.WriteByte(')')
}

func quantifierOf(n *node) (text string) {
	switch {
	case n.max != unbounded:
		text = fmt.Sprintf("{%d,%d}", n.min, n.max)
	case n.min > 1:
		text = fmt.Sprintf("{%d,}", n.min)
	default:
		text = "*+"[n.min : n.min+1]
	}
	if n.lazy {
		text += "?"
	}
	return text
}

// backreference refers to all groups that have the name. At most one has a text, and the others match "".
func (w *writer) backreference(n *node) {
	format := `(?:\%d)`
	if n.anyCase {
		format = `(?i:\%d)`
	}
	if n.text == "" {
		fmt.Fprintf(w, format, n.number)
		return
	}
	for number, name := range w.names {
		if name == n.text {
			fmt.Fprintf(w, format, number)
		}
	}
}

// writeSet writes a character or a class. surrogate is the format of the escape for one, which UTF-8 cannot hold.
func writeSet(b *strings.Builder, s set, surrogate string) {
	write := func(c rune) {
		switch {
		case c >= firstSurrogate && c <= lastSurrogate:
			fmt.Fprintf(b, surrogate, c)
		case c == '-': // with the flag u, regexp2 accepts \- only in a class
			b.WriteString(`\x2d`)
		case c < 0x80 && strings.ContainsRune(`\.+*?()|[]{}^$`, c):
			b.WriteByte('\\')
			fallthrough
		default:
			b.WriteRune(c)
		}
	}
	if c, ok := s.single(); ok {
		write(c)
		return
	}
	b.WriteByte('[')
	if len(s) == 0 {
		b.WriteByte('^')
		s = set{{0, unicode.MaxRune}}
	}
	for _, r := range s {
		if write(r.first); r.last > r.first {
			b.WriteByte('-')
			write(r.last)
		}
	}
	b.WriteByte(']')
}

const firstSurrogate, lastSurrogate = 0xd800, 0xdfff
