package plain

import (
	"math"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/internal/srcfile"
)

// A lexicalScope maps names to what they stand for.
type lexicalScope struct {
	outer *lexicalScope
	names map[string]*binding
}

// A binding is a declared name. It is a constant, a variable of the call, or a function.
type binding struct {
	ready    bool // its declaration was translated
	constant *value
	slot     int
	function ast.Expression
	inside   *lexicalScope // where the function was declared
}

func (s *lexicalScope) find(name string) *binding {
	for ; s != nil; s = s.outer {
		if b := s.names[name]; b != nil {
			return b
		}
	}
	return nil
}

// hoist declares functions, and all other names as not ready: using them before their
// declaration is an error that the engine reports.
func (t *translator) hoist(in *lexicalScope, body []ast.Statement) {
	for _, s := range body {
		switch s := s.(type) {
		case *ast.FunctionDeclaration:
			in.names[s.Function.Name.Name.String()] = &binding{ready: true, function: s.Function, inside: in}
		case *ast.LexicalDeclaration, *ast.VariableStatement:
			t.hoistNames(in, srcfile.DeclaredBy(s))
		}
	}
}

func (t *translator) hoistNames(in *lexicalScope, list []*ast.Binding) {
	for _, b := range list {
		for _, name := range t.namesOf(b.Target) {
			if in.names[name] != nil {
				t.refuse(b, "%s is declared twice", name)
			}
			in.names[name] = &binding{}
		}
	}
}

// namesOf returns the names that a declaration introduces.
func (t *translator) namesOf(target ast.Expression) []string {
	switch target := target.(type) {
	case *ast.Identifier:
		return []string{target.Name.String()}
	case *ast.ObjectPattern:
		var names []string
		for _, p := range target.Properties {
			_, inner := t.patternProperty(p)
			names = append(names, t.namesOf(inner)...)
		}
		return names
	case *ast.ArrayPattern:
		var names []string
		for _, e := range target.Elements {
			if e != nil {
				names = append(names, t.namesOf(e)...)
			}
		}
		return names
	}
	t.refuse(target, "this kind of declaration")
	return nil
}

func (t *translator) patternProperty(p ast.Property) (key string, target ast.Expression) {
	switch p := p.(type) {
	case *ast.PropertyShort:
		if p.Initializer == nil {
			return p.Name.Name.String(), &p.Name
		}
	case *ast.PropertyKeyed:
		if name, ok := keyOf(p); ok {
			return name, p.Value
		}
	}
	t.refuse(p, "this kind of declaration")
	return "", nil
}

func (t *translator) declaration(declared []*ast.Binding, in *lexicalScope) statement {
	var steps []func(*call)
	for _, b := range declared {
		if b.Initializer == nil {
			t.refuse(b, "a variable that is assigned later")
		}
		if id, ok := b.Target.(*ast.Identifier); ok && isFunctionLiteral(b.Initializer) {
			*in.names[id.Name.String()] = binding{ready: true, function: b.Initializer, inside: in}
			continue
		}
		steps = append(steps, t.bind(in, b.Target, t.expression(b.Initializer, in), nil)...)
	}
	return func(c *call) (value, flow) {
		for _, step := range steps {
			step(c)
		}
		return value{}, next
	}
}

// bind stores a value in the variables of a declaration. constant is the value if it is the
// same in every call.
func (t *translator) bind(in *lexicalScope, target ast.Expression, from expression, constant *value) []func(*call) {
	switch target := target.(type) {
	case *ast.Identifier:
		name := target.Name.String()
		if constant != nil {
			in.names[name] = &binding{ready: true, constant: constant}
			return nil
		}
		slot := t.slots
		t.slots++
		in.names[name] = &binding{ready: true, slot: slot}
		return []func(*call){func(c *call) { c.vars[slot] = from(c) }}
	case *ast.ObjectPattern:
		if target.Rest != nil {
			t.refuse(target, "rest properties")
		}
		steps, whole := t.keep(from, constant)
		for _, p := range target.Properties {
			key, inner := t.patternProperty(p)
			steps = append(steps, t.bind(in, inner, func(c *call) value { return c.member(whole(c), key) }, nil)...)
		}
		return steps
	case *ast.ArrayPattern:
		if target.Rest != nil {
			t.refuse(target, "rest elements")
		}
		steps, whole := t.keep(from, constant)
		for i, e := range target.Elements {
			if e != nil {
				steps = append(steps, t.bind(in, e, func(c *call) value { return element(whole(c), i) }, nil)...)
			}
		}
		return steps
	}
	t.refuse(target, "this kind of declaration")
	return nil
}

// keep evaluates an expression once, for several uses.
func (t *translator) keep(from expression, constant *value) ([]func(*call), expression) {
	if constant != nil {
		return nil, from
	}
	slot := t.slots
	t.slots++
	return []func(*call){func(c *call) { c.vars[slot] = from(c) }}, func(c *call) value { return c.vars[slot] }
}

func (t *translator) name(e *ast.Identifier, in *lexicalScope) expression {
	name := e.Name.String()
	if b := in.find(name); b != nil {
		switch {
		case !b.ready:
			t.refuse(e, "%s is used before its declaration", name)
		case b.constant != nil:
			return always(*b.constant)
		case b.function != nil:
			t.refuse(e, "a function that is used as a value")
		case b.slot < t.unset:
			t.refuse(e, "the variable %s in a Map, a Set, a PrefixMap or the settings of a cookie", name)
		}
		slot := b.slot
		return func(c *call) value { return c.vars[slot] }
	}
	switch name {
	case "undefined":
		return always(value{})
	case "NaN":
		return always(jsvalue.Number(math.NaN()))
	}
	t.refuse(e, "the global variable %s", name)
	return nil
}
