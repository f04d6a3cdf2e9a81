package srcfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dop251/goja/parser"

	"outrider/scripting/support/headroom"
)

// A LoadError describes an error in a script that prevents loading it. Line and Column
// count from 1, Column in characters; both are 0 if the position is unknown.
type LoadError struct {
	File         string
	Line, Column int
	Message      string
	Text         string // the line with the error
}

// Error returns file:line:column and the message, followed by the line with a caret
// below the column.
func (e *LoadError) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Message)
	}
	head := fmt.Sprintf("%s:%d:%d: %s", e.File, e.Line, e.Column, e.Message)
	if strings.TrimSpace(e.Text) == "" {
		return head
	}
	text, column := window([]rune(e.Text), e.Column)
	indent := strings.Map(func(c rune) rune {
		if c == '\t' {
			return c
		}
		return ' '
	}, string(text[:min(column-1, len(text))]))
	return fmt.Sprintf("%s\n  %s\n  %s^", head, string(text), indent)
}

// Places returns the position of the error, or its file.
func (e *LoadError) Places() []string {
	if e.Line == 0 {
		return []string{e.File}
	}
	return []string{Position{e.File, e.Line, e.Column}.String()}
}

// window cuts a very long line, such as minified code, around the column.
func window(line []rune, column int) ([]rune, int) {
	const width = 160
	if len(line) <= width {
		return line, column
	}
	first := max(0, min(column-1-width/2, len(line)-width))
	return line[first : first+width], column - first
}

// ErrorAt returns an error that quotes the line of a position, if that is known.
func (f *File) ErrorAt(at Position, message string) *LoadError {
	e := &LoadError{File: f.Name, Line: at.Line, Column: at.Column, Message: message}
	if at.Line == 0 {
		return e
	}
	e.File = at.File
	if f.sourceMap != nil {
		e.Text = f.sourceMap.line(at)
	} else {
		e.Text = f.lines.line(at.Line)
	}
	return e
}

// ErrorAtOffset returns an error for the byte at offset.
func (f *File) ErrorAtOffset(offset int, message string) *LoadError {
	return f.ErrorAt(f.position(f.file.Position(offset)), message)
}

func (f *File) parseError(err error) error {
	list, ok := errors.AsType[parser.ErrorList](err)
	if !ok || len(list) == 0 {
		return f.ErrorAt(Position{}, "SyntaxError: "+err.Error())
	}
	return f.ErrorAtOffset(list[0].Offset, "SyntaxError: "+strings.TrimPrefix(list[0].Message, "SyntaxError: "))
}

// Recover turns a panic into a [*LoadError]. Functions that parse, check or compile the file defer it, since a
// saved script must not end the sidecar.
func (f *File) Recover(err *error) {
	x := recover()
	if x == nil {
		return
	}
	headroom.PassOn(x)
	*err = f.ErrorAt(Position{}, fmt.Sprintf("the JavaScript compiler failed: %.200s; write the code that you last changed in another way", fmt.Sprint(x)))
}
