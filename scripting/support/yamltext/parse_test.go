package yamltext

import (
	"strings"
	"testing"
)

func small() *Format {
	return &Format{Name: "list", Tokens: 50, Longer: "write less", Depth: 8}
}

func TestSyntaxErrorHasAPositionAndAHint(t *testing.T) {
	for _, row := range []struct {
		text         string
		line, column int
		message      string
	}{
		{"a: 1\nb: \xff", 2, 4, "this is not UTF-8 text; save the file as UTF-8"},
		{"a: ü\ufffd\xff", 1, 6, "this is not UTF-8 text"},
		{"a:\n\tb: 1", 2, 1, "use spaces"},
		{"a: { b: ${c} }", 1, 10, `write "${...}" with quotes`},
		{"a: { b: [c }", 1, 12, "check that every { and [ is closed"},
		{"a: [b]:80", 1, 7, "put a value that begins with { or [ in quotes"},
		{"# one\r\n# two\r\na: b: c\r\n", 3, 4, "put a value that contains ': ' in quotes"},
		{"a: b: c", 1, 4, "put a value that contains ': ' in quotes"},
		{"a: 1\n---\nb: 1", 3, 1, "a second document begins here; a file can contain only one list"},
		{strings.Repeat("- a\n", 30), 26, 1, "this file is too long for a list: it has more than 50 tokens before this point; write less"},
		{"a: " + strings.Repeat("[", 9), 1, 12, "nested too deeply: the limit is 8 levels"},
		{strings.Repeat("- ", 20), 1, 35, "nested too deeply"},
		{strings.Repeat("&a ", 20), 1, 16, "nested too deeply"},
		{"a: 1\na: 2", 2, 1, "already defined"},
	} {
		body, problem := Parse(row.text, small())
		if problem == nil || body != nil {
			t.Errorf("%q: no problem", row.text)
			continue
		}
		if problem.Line != row.line || problem.Column != row.column || !strings.Contains(problem.Message, row.message) {
			t.Errorf("%q: %d:%d: %s\nwant %d:%d: %s", row.text, problem.Line, problem.Column, problem.Message, row.line, row.column, row.message)
		}
	}
}

func TestANodeStartsAtItsFirstCharacter(t *testing.T) {
	for text, want := range map[string][2]int{
		"\n  a: 1\n  b: 2": {2, 3}, "{ a: 1 }": {1, 1}, "# one\n- a": {2, 1}, "%YAML 1.2\n---\na: 1": {3, 1},
	} {
		body, problem := Parse(text, small())
		if problem != nil {
			t.Fatalf("%q: %+v", text, problem)
		}
		if line, column := Start(body); [2]int{line, column} != want {
			t.Errorf("%q starts at %d:%d, want %v", text, line, column, want)
		}
	}
}

func TestAnEmptyTextHasNoBody(t *testing.T) {
	for _, text := range []string{"", "\n", "# a comment\n", "---\n"} {
		if body, problem := Parse(text, small()); body != nil || problem != nil {
			t.Errorf("%q: %v, %+v", text, body, problem)
		}
	}
}
