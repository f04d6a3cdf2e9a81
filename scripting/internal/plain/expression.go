package plain

import (
	"regexp"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/parser"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
)

func (t *translator) expression(e ast.Expression, in *lexicalScope) expression {
	if t.nodes++; t.nodes > maxNodes {
		t.refuse(e, "a script that is too long")
	}
	switch e := e.(type) {
	case *ast.StringLiteral:
		return always(t.literalText(e, e.Value.String()))
	case *ast.NumberLiteral:
		return always(jsvalue.Number(t.literalNumber(e)))
	case *ast.BooleanLiteral:
		return always(jsvalue.Boolean(e.Value))
	case *ast.NullLiteral:
		return always(value{Kind: jsvalue.KindNull})
	case *ast.TemplateLiteral:
		return t.template(e, in)
	case *ast.RegExpLiteral:
		return always(t.regexp(e))
	case *ast.Identifier:
		return t.name(e, in)
	case *ast.UnaryExpression:
		return t.unary(e, in)
	case *ast.BinaryExpression:
		return t.binary(e, in)
	case *ast.ConditionalExpression:
		test, then, otherwise := t.condition(e.Test, in), t.expression(e.Consequent, in), t.expression(e.Alternate, in)
		return func(c *call) value {
			if test(c) {
				return then(c)
			}
			return otherwise(c)
		}
	case *ast.ArrayLiteral:
		return t.array(e, in)
	case *ast.ObjectLiteral:
		return t.object(e, in)
	case *ast.DotExpression, *ast.BracketExpression, *ast.CallExpression, *ast.OptionalChain, *ast.Optional:
		chain := t.chain(e, in)
		return func(c *call) value {
			v, _ := chain(c)
			return v
		}
	case *ast.NewExpression:
		return t.construct(e, in)
	}
	t.refuse(e, "this kind of expression")
	return nil
}

func always(v value) expression { return func(*call) value { return v } }

// literalText refuses characters that Go cannot represent: halves of surrogate pairs.
func (t *translator) literalText(node ast.Node, s string) value {
	if strings.ContainsRune(s, '\uFFFD') {
		t.refuse(node, "a character that is not valid Unicode")
	}
	return value{Kind: jsvalue.KindText, Text: s}
}

func (t *translator) literalNumber(e *ast.NumberLiteral) float64 {
	switch n := e.Value.(type) {
	case int64:
		return float64(n)
	case float64:
		return n
	}
	t.refuse(e, "this kind of number")
	return 0
}

func (t *translator) template(e *ast.TemplateLiteral, in *lexicalScope) expression {
	if e.Tag != nil {
		t.refuse(e, "tagged templates")
	}
	texts, parts := make([]string, len(e.Elements)), make([]expression, len(e.Expressions))
	for i, element := range e.Elements {
		texts[i] = t.literalText(e, element.Parsed.String()).Text
	}
	for i, part := range e.Expressions {
		parts[i] = t.expression(part, in)
	}
	return func(c *call) value {
		var all strings.Builder
		all.WriteString(texts[0])
		for i, part := range parts {
			all.WriteString(part(c).Format())
			all.WriteString(texts[i+1])
		}
		return value{Kind: jsvalue.KindText, Text: all.String()}
	}
}

// regexp compiles an expression that Go's package regexp matches in the same way, as the
// engine itself does. Expressions that remember their position need the engine.
func (t *translator) regexp(e *ast.RegExpLiteral) value {
	if strings.Trim(e.Flags, "ims") != "" || !chars.IsASCII(e.Pattern) {
		t.refuse(e, "a regular expression with these flags or characters")
	}
	pattern, err := parser.TransformRegExp(e.Pattern, strings.Contains(e.Flags, "s"), false)
	if err != nil {
		t.refuse(e, "a regular expression that needs backtracking")
	}
	if e.Flags != "" {
		pattern = "(?" + e.Flags + ":" + pattern + ")"
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		t.refuse(e, "this regular expression")
	}
	return value{Kind: jsvalue.KindRegexp, Ref: compiled}
}
