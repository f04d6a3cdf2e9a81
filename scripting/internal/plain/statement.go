package plain

import (
	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/srcfile"
)

// flow says how a statement ended.
type flow uint8

const (
	next flow = iota
	returned
	broke // out of a switch
)

// block translates statements in { }. Declarations with var, and of functions, are visible
// outside of it.
func (t *translator) block(body []ast.Statement, outer *lexicalScope) statement {
	for _, s := range body {
		switch s.(type) {
		case *ast.VariableStatement, *ast.FunctionDeclaration:
			t.refuse(s, "a declaration that is visible outside of its block; use const")
		}
	}
	return t.steps(body, outer)
}

func (t *translator) steps(body []ast.Statement, outer *lexicalScope) statement {
	in := &lexicalScope{outer: outer, names: make(map[string]*binding)}
	t.hoist(in, body)
	steps := make([]statement, 0, len(body))
	for _, s := range body {
		if step := t.statement(s, in); step != nil {
			steps = append(steps, step)
		}
	}
	if len(steps) == 1 {
		return steps[0]
	}
	return func(c *call) (value, flow) {
		for _, step := range steps {
			if result, how := step(c); how != next {
				return result, how
			}
		}
		return value{}, next
	}
}

func (t *translator) statement(s ast.Statement, in *lexicalScope) statement {
	switch s := s.(type) {
	case *ast.ReturnStatement:
		if s.Argument == nil {
			return func(*call) (value, flow) { return value{}, returned }
		}
		result := t.expression(s.Argument, in)
		return func(c *call) (value, flow) { return result(c), returned }
	case *ast.IfStatement:
		return t.branch(s, in)
	case *ast.BlockStatement:
		return t.block(s.List, in)
	case *ast.SwitchStatement:
		return t.selection(s, in)
	case *ast.LexicalDeclaration, *ast.VariableStatement:
		return t.declaration(srcfile.DeclaredBy(s), in)
	case *ast.BranchStatement:
		if s.Token == token.BREAK && s.Label == nil {
			return func(*call) (value, flow) { return value{}, broke }
		}
	case *ast.FunctionDeclaration, *ast.EmptyStatement:
		return nil
	}
	t.refuse(s, "%s", describe(s))
	return nil
}

// describe names a statement for authors.
func describe(s ast.Statement) string {
	switch s.(type) {
	case *ast.ForStatement, *ast.ForInStatement, *ast.ForOfStatement, *ast.WhileStatement, *ast.DoWhileStatement:
		return "a loop"
	case *ast.ThrowStatement, *ast.TryStatement:
		return "exceptions"
	case *ast.ExpressionStatement:
		return "a statement with a side effect, such as an assignment or console.log"
	}
	return "this kind of statement"
}

func (t *translator) branch(s *ast.IfStatement, in *lexicalScope) statement {
	test, then := t.condition(s.Test, in), t.statement(s.Consequent, in)
	otherwise := func(*call) (value, flow) { return value{}, next }
	if s.Alternate != nil {
		if translated := t.statement(s.Alternate, in); translated != nil {
			otherwise = translated
		}
	}
	if then == nil {
		t.refuse(s, "an empty branch")
	}
	return func(c *call) (value, flow) {
		if test(c) {
			return then(c)
		}
		return otherwise(c)
	}
}

func (t *translator) selection(s *ast.SwitchStatement, outer *lexicalScope) statement {
	subject := t.expression(s.Discriminant, outer)
	in := &lexicalScope{outer: outer, names: make(map[string]*binding)}
	for _, one := range s.Body {
		t.hoist(in, one.Consequent) // a name belongs to the whole switch, but is ready only in its own case
	}
	tests, bodies := make([]expression, len(s.Body)), make([]statement, len(s.Body))
	for i, one := range s.Body {
		if one.Test != nil {
			tests[i] = t.expression(one.Test, in)
		}
		bodies[i] = t.block(one.Consequent, in)
	}
	start := func(c *call) int {
		wanted := subject(c)
		for i, test := range tests {
			if test != nil && wanted.Equals(test(c)) {
				return i
			}
		}
		if s.Default >= 0 {
			return s.Default
		}
		return len(bodies)
	}
	return func(c *call) (value, flow) {
		for _, body := range bodies[start(c):] {
			switch result, how := body(c); how {
			case returned:
				return result, returned
			case broke:
				return value{}, next
			}
		}
		return value{}, next
	}
}
