package srcfile

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/dop251/goja"
	"github.com/dop251/goja/file"
)

// A Position is a place in the author's files. Line and column count from 1, the column
// in characters. The zero value means an unknown position.
type Position struct {
	File         string
	Line, Column int
}

// Compare orders positions by file, line and column.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.File, other.File), cmp.Compare(p.Line, other.Line), cmp.Compare(p.Column, other.Column))
}

func (p Position) String() string { return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column) }

// Place formats a position. It returns the name of the script if the position is
// unknown.
func (f *File) Place(at Position) string {
	if at.Line > 0 {
		return at.String()
	}
	return f.Name
}

// position converts a position of the engine, whose column counts bytes, to one in the
// author's files. It returns zero for generated code.
func (f *File) position(at file.Position) Position {
	if at.Line <= 0 {
		return Position{}
	}
	line := f.lines.line(at.Line)
	bytes := min(max(at.Column-1, 0), len(line))
	if f.sourceMap != nil {
		return f.sourceMap.position(at.Line, utf16Length(line[:bytes]))
	}
	return Position{f.Name, at.Line, utf8.RuneCountInString(line[:bytes]) + 1}
}

// At returns the position of a node of the syntax tree.
func (f *File) At(idx file.Idx) Position {
	return f.position(f.file.Position(int(idx) - 1))
}

// Innermost returns the position of the innermost stack frame in this source.
func (f *File) Innermost(stack []goja.StackFrame) Position {
	for i := range stack {
		if stack[i].SrcName() != f.Name {
			continue
		}
		if at := f.framePosition(stack[i]); at.Line > 0 {
			return at
		}
	}
	return Position{}
}

// framePosition resolves each frame only once. In a bundle that takes longer than a request does, and every
// request may repeat the same mistake or exception.
func (f *File) framePosition(frame goja.StackFrame) Position {
	if at, known := f.frames.Load(frame); known {
		return at.(Position)
	}
	at := f.mapped(frame.Position())
	f.frames.Store(frame, at)
	return at
}

// lines are the lines of a text, which is divided when the first one is needed.
type lines func() []string

func linesOf(text string) lines {
	return sync.OnceValue(func() []string { return splitLines(text) })
}

// splitLines returns the lines of a text. They end as in the engine: with \r\n, \n, \r, U+2028 or
// U+2029.
func splitLines(text string) (all []string) {
	for {
		end := strings.IndexAny(text, "\r\n\u2028\u2029")
		if end < 0 {
			return append(all, text)
		}
		all = append(all, text[:end])
		_, size := utf8.DecodeRuneInString(text[end:])
		if strings.HasPrefix(text[end:], "\r\n") {
			size = 2
		}
		text = text[end+size:]
	}
}

// line returns a line by its number, which counts from 1. A number beyond the end stands for the
// last line.
func (l lines) line(number int) string {
	all := l()
	return all[min(max(number, 1), len(all))-1]
}
