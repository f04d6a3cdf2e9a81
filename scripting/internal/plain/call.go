package plain

import (
	"math"
	"slices"
	"strings"

	"github.com/dop251/goja"
	"github.com/dop251/goja/ast"
	"golang.org/x/net/http/httpguts"

	"outrider/scripting/internal/builtin"
	"outrider/scripting/internal/input"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/internal/srcfile"
)

// call translates a call: of a function of the script, of a method, or of a global function.
func (t *translator) call(e *ast.CallExpression, in *lexicalScope) link {
	callee := e.Callee
	switch f := callee.(type) {
	case *ast.Identifier:
		name := f.Name.String()
		if b := in.find(name); b != nil && b.ready && b.function != nil {
			result := t.inline(e, name, b.function, b.inside, in)
			return func(c *call) (value, bool) { return result(c), false }
		}
		if name == "cookie" && in.find(name) == nil {
			result := t.cookie(e, in)
			return func(c *call) (value, bool) { return result(c), false }
		}
		t.refuse(e, "a call of %s", name)
	case *ast.DotExpression:
		return t.method(e, f, in)
	}
	t.refuse(e, "this kind of call")
	return nil
}

// method translates a call of a method.
func (t *translator) method(e *ast.CallExpression, f *ast.DotExpression, in *lexicalScope) link {
	name := f.Identifier.Name.String()
	if srcfile.IsIdentifier(f.Left, "Math") && in.find("Math") == nil {
		compute := t.math(e, name, in)
		return func(c *call) (value, bool) { return compute(c), false }
	}
	if name == "get" && len(e.ArgumentList) == 1 {
		if read := t.lookup(f.Left, e.ArgumentList[0], in); read != nil {
			return read
		}
	}
	left := t.chain(f.Left, in)
	if len(e.ArgumentList) == 1 && isFunctionLiteral(e.ArgumentList[0]) {
		return t.search(e, left, name, in)
	}
	if !slices.Contains(methods, name) {
		t.refuse(e, "the method %s", name)
	}
	if len(e.ArgumentList) > 2 {
		t.refuse(e, "a call of %s with more than two arguments", name)
	}
	var arguments [2]expression
	for i, a := range e.ArgumentList {
		arguments[i] = t.expression(a, in)
	}
	count := len(e.ArgumentList)
	return func(c *call) (value, bool) {
		v, ended := left(c)
		if ended {
			return v, true
		}
		var given [2]value
		for i := range count {
			given[i] = arguments[i](c)
		}
		return c.invoke(v, name, given, count), false
	}
}

// lookup translates req.headers.get('...') and the same for query and cookies; it returns nil
// for other calls of get.
func (t *translator) lookup(of, name ast.Expression, in *lexicalScope) link {
	member, ok := of.(*ast.DotExpression)
	if !ok || t.host(member.Left, in) != "req" {
		return nil
	}
	p := input.PropertyOf(member.Identifier.Name.String())
	literal, ok := name.(*ast.StringLiteral)
	if !ok || p != input.PropHeaders && p != input.PropQuery && p != input.PropCookies {
		return nil
	}
	kind, wanted := p.Lookup(), t.literalText(literal, literal.Value.String()).Text
	return func(c *call) (value, bool) {
		found, present := c.find(kind, wanted)
		return jsvalue.OptionalText(found, present, jsvalue.KindNull), false
	}
}

// search translates list.some(f), every(f) and find(f). A list has an end, so it is no loop
// that could run for ever.
func (t *translator) search(e *ast.CallExpression, of link, name string, in *lexicalScope) link {
	if name != "some" && name != "every" && name != "find" {
		t.refuse(e, "the method %s with a function", name)
	}
	if parameters, _ := t.function(e.ArgumentList[0]); len(parameters) > 1 {
		t.refuse(e, "a callback with an index parameter")
	}
	slot := t.slots
	t.slots++
	holds := t.apply(e.ArgumentList[0], in, []expression{func(c *call) value { return c.vars[slot] }})
	return func(c *call) (value, bool) {
		v, ended := of(c)
		if ended {
			return v, true
		}
		l, ok := v.Ref.(*jsvalue.List)
		if !ok {
			jsvalue.LeaveToEngine()
		}
		for _, item := range l.Items {
			c.vars[slot] = item
			if found := holds(c).Truthy(); found != (name == "every") {
				if name == "find" {
					return item, false
				}
				return jsvalue.Boolean(found), false
			}
		}
		if name == "find" {
			return value{}, false
		}
		return jsvalue.Boolean(name == "every"), false
	}
}

// math translates the functions of Math that routing scripts use.
func (t *translator) math(e *ast.CallExpression, name string, in *lexicalScope) expression {
	if name == "random" && len(e.ArgumentList) == 0 {
		return func(c *call) value { return jsvalue.Number(c.Random()) }
	}
	compute := map[string]func(float64) float64{"floor": math.Floor, "ceil": math.Ceil, "abs": math.Abs, "trunc": math.Trunc}[name]
	if compute == nil || len(e.ArgumentList) != 1 {
		t.refuse(e, "Math.%s", name)
	}
	argument := t.expression(e.ArgumentList[0], in)
	return func(c *call) value { return jsvalue.Number(compute(numeric(argument(c)))) }
}

// cookie translates cookie(name, value, options) with a constant name and options.
func (t *translator) cookie(e *ast.CallExpression, in *lexicalScope) expression {
	if len(e.ArgumentList) < 2 || len(e.ArgumentList) > 3 {
		t.refuse(e, "this call of cookie")
	}
	name, attributes := t.constant(e.ArgumentList[0], in), "; Path=/"
	if len(e.ArgumentList) == 3 {
		attributes = t.attributes(e, t.constant(e.ArgumentList[2], in))
	}
	if name.Kind != jsvalue.KindText || !httpguts.ValidHeaderFieldName(name.Text) {
		t.refuse(e, "this cookie name")
	}
	given := t.expression(e.ArgumentList[1], in)
	return func(c *call) value {
		v := given(c).RequireASCII()
		if strings.ContainsFunc(v, func(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune(`",;\`, r) }) || len(name.Text)+len(v)+len(attributes) > builtin.MaxCookie {
			jsvalue.LeaveToEngine()
		}
		return value{Kind: jsvalue.KindText, Text: name.Text + "=" + v + attributes}
	}
}

// attributes returns the attributes of a cookie with constant options.
func (t *translator) attributes(at ast.Node, options value) string {
	table, ok := options.Ref.(*jsvalue.Object)
	if !ok || options.Kind != jsvalue.KindObject {
		t.refuse(at, "these cookie options")
	}
	js := goja.New()
	object := js.NewObject()
	for i, key := range table.Keys {
		v := table.Values[i]
		switch v.Kind {
		case jsvalue.KindText:
			jsvalue.Must(object.Set(key, v.Text))
		case jsvalue.KindBoolean:
			jsvalue.Must(object.Set(key, v.Number != 0))
		case jsvalue.KindNumber:
			jsvalue.Must(object.Set(key, v.Number))
		default:
			t.refuse(at, "these cookie options")
		}
	}
	text, err := builtin.CookieAttributes(object)
	if err != nil {
		t.refuse(at, "these cookie options")
	}
	return text
}
