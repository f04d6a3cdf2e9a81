// Package yamltext reads YAML text with the positions of errors, for people who write it by hand. It
// limits the work of the YAML library, and corrects how the library reads addresses in flow style.
package yamltext

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Format describes the files of one kind. The library recurses for each level and each key, and its
// time grows with the square of the number of keys, so both are limited.
type Format struct {
	Name   string // of one document: "configuration"
	Tokens int    // maximum number of words and signs
	Longer string // what to do if there are more
	Depth  int    // maximum number of levels

	// RepeatedKeys accepts keys that appear twice in a mapping. The caller reports them.
	RepeatedKeys bool
}

// Problem is the reason why a text cannot be read, and its position.
type Problem struct {
	Line, Column int // from 1, in characters; the library may report a place outside the text
	Message      string
}

func problemAt(line, column int, format string, args ...any) *Problem {
	return &Problem{line, column, fmt.Sprintf(format, args...)}
}

// Parse returns the body of the only document in a text; nil if it is empty. A panic of the library
// is reported like a syntax error, because it must not end the process during a reload.
func Parse(text string, f *Format) (body ast.Node, problem *Problem) {
	defer func() {
		if failure := recover(); failure != nil {
			body, problem = nil, problemAt(1, 1, "not YAML: the parser failed (%v)", failure)
		}
	}()
	if problem := checkEncoding(text); problem != nil {
		return nil, problem
	}
	// The library takes CRLF for two line breaks, after a comment and inside quotes.
	text = strings.ReplaceAll(text, "\r\n", "\n")
	tokens := Tokenize(text)
	if problem := f.check(tokens); problem != nil {
		return nil, problem
	}
	var options []parser.Option
	if f.RepeatedKeys {
		options = append(options, parser.AllowDuplicateMapKey())
	}
	file, err := parser.Parse(tokens, 0, options...)
	if err != nil {
		return nil, syntaxProblem(text, err)
	}
	return f.onlyDocument(file)
}

func checkEncoding(text string) *Problem {
	if utf8.ValidString(text) {
		return nil
	}
	line, column := 1, 0
	for pos, r := range text {
		column++
		if r == utf8.RuneError && !strings.HasPrefix(text[pos:], string(utf8.RuneError)) {
			break
		}
		if r == '\n' {
			line, column = line+1, 0
		}
	}
	return problemAt(line, column, "this is not UTF-8 text; save the file as UTF-8")
}

// check returns the problem of a text that would take the parser too long.
func (f *Format) check(tokens token.Tokens) *Problem {
	if len(tokens) > f.Tokens {
		at := tokens[f.Tokens].Position
		return problemAt(at.Line, at.Column, "this file is too long for a %s: it has more than %d tokens before this point; %s", f.Name, f.Tokens, f.Longer)
	}
	var nesting nesting
	for _, t := range tokens {
		if nesting.add(t) > f.Depth {
			return problemAt(t.Position.Line, t.Position.Column, "nested too deeply: the limit is %d levels", f.Depth)
		}
	}
	return nil
}

// nesting estimates the recursion depth of the parser from tokens.
type nesting struct {
	flow       int   // number of open brackets
	indents    []int // columns of the open block structures
	properties int   // consecutive anchors, tags and ?
}

// add processes the next token and returns the depth.
func (n *nesting) add(t *token.Token) int {
	switch t.Type {
	case token.MappingStartType, token.SequenceStartType:
		n.flow++
	case token.MappingEndType, token.SequenceEndType:
		n.flow = max(0, n.flow-1)
	case token.AnchorType, token.TagType, token.MappingKeyType:
		n.properties++
		n.indent(t.Position.Column)
	case token.SequenceEntryType, token.MappingValueType:
		n.properties = 0
		n.indent(t.Position.Column)
	case token.CollectEntryType:
		n.properties = 0
	}
	return n.flow + len(n.indents)/2 + n.properties
}

// indent records a block structure at column; inside brackets, indentation has no meaning.
func (n *nesting) indent(column int) {
	if n.flow > 0 {
		return
	}
	for len(n.indents) > 0 && n.indents[len(n.indents)-1] >= column {
		n.indents = n.indents[:len(n.indents)-1]
	}
	n.indents = append(n.indents, column)
}

func (f *Format) onlyDocument(file *ast.File) (body ast.Node, problem *Problem) {
	for _, doc := range file.Docs {
		if doc.Body == nil || doc.Body.Type() == ast.DirectiveType {
			continue
		}
		if body != nil {
			line, column := Start(doc.Body)
			return nil, problemAt(line, column, "a second document begins here; a file can contain only one %s: remove the line ---", f.Name)
		}
		body = doc.Body
	}
	return body, nil
}

func syntaxProblem(text string, err error) *Problem {
	syntax, ok := errors.AsType[*yaml.SyntaxError](err)
	if !ok || syntax.Token == nil || syntax.Token.Position == nil {
		return problemAt(1, 1, "not YAML: %v", err)
	}
	at := syntax.Token.Position
	lines := strings.Split(text, "\n")
	return problemAt(at.Line, at.Column, "not YAML: %s%s", syntax.Message, syntaxHint(lines[min(max(at.Line, 1), len(lines))-1]))
}

// syntaxHint guesses the cause of a syntax error from its line.
func syntaxHint(line string) string {
	blank := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	switch {
	case strings.Contains(blank, "\t"):
		return "; YAML does not allow tabs for indentation: use spaces"
	case strings.Contains(line, "${"):
		return `; inside { } and [ ] write "${...}" with quotes`
	case strings.Count(line, "{") != strings.Count(line, "}"), strings.Count(line, "[") != strings.Count(line, "]"):
		return "; check that every { and [ is closed"
	case strings.Count(line, ": ") > 1:
		return "; put a value that contains ': ' in quotes"
	case strings.ContainsAny(line, "{["):
		return "; put a value that begins with { or [ in quotes"
	}
	return "; check the indentation and the quotes"
}

// Start returns the position of the first character of a node. The library reports a mapping at its
// first colon.
func Start(n ast.Node) (line, column int) {
	if m, ok := n.(*ast.MappingNode); ok && !m.IsFlowStyle && len(m.Values) > 0 {
		n = m.Values[0].Key
	}
	at := n.GetToken().Position
	return at.Line, at.Column
}
