package plain

import (
	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/builtin"
	"outrider/scripting/internal/jsvalue"
)

func (t *translator) array(e *ast.ArrayLiteral, in *lexicalScope) expression {
	items := make([]expression, len(e.Value))
	for i, item := range e.Value {
		if item == nil {
			t.refuse(e, "a sparse array")
		}
		items[i] = t.expression(item, in)
	}
	return func(c *call) value {
		l := &jsvalue.List{Items: make([]value, len(items))}
		for i, item := range items {
			l.Items[i] = item(c)
		}
		return value{Kind: jsvalue.KindList, Ref: l}
	}
}

func (t *translator) object(e *ast.ObjectLiteral, in *lexicalScope) expression {
	var keys []string
	var properties []expression
	written := make(map[string]int, len(e.Value)) // the position of each key in the source
	for _, p := range e.Value {
		key, property := "", ast.Expression(nil)
		switch p := p.(type) {
		case *ast.PropertyShort:
			key, property = p.Name.Name.String(), &p.Name
		case *ast.PropertyKeyed:
			name, ok := keyOf(p)
			if !ok {
				t.refuse(p, "a computed property")
			}
			key, property = name, p.Value
		default:
			t.refuse(p, "this kind of property")
		}
		if _, again := written[key]; again || key == "" || key == "__proto__" {
			t.refuse(p, "the property %q", key)
		}
		written[key] = len(keys)
		keys, properties = append(keys, key), append(properties, t.expression(property, in))
	}
	jsvalue.SortKeys(keys)
	places := make([]int, len(keys))
	for i, key := range keys {
		places[written[key]] = i
	}
	return func(c *call) value {
		r := &jsvalue.Object{Keys: keys, Values: make([]value, len(properties))}
		for i, property := range properties {
			r.Values[places[i]] = property(c)
		}
		return value{Kind: jsvalue.KindObject, Ref: r}
	}
}

// construct translates new PrefixMap({ ... }), new Map([ ... ]) and new Set([ ... ]).
func (t *translator) construct(e *ast.NewExpression, in *lexicalScope) expression {
	class, _ := e.Callee.(*ast.Identifier)
	if class == nil || in.find(class.Name.String()) != nil || len(e.ArgumentList) != 1 {
		t.refuse(e, "this kind of object")
	}
	switch class.Name {
	case "Map", "Set":
		return always(value{Kind: jsvalue.KindMap, Text: class.Name.String(), Ref: t.table(e, t.constant(e.ArgumentList[0], in), class.Name == "Map")})
	case "PrefixMap":
	default:
		t.refuse(e, "this kind of object")
	}
	if _, literal := e.ArgumentList[0].(*ast.ObjectLiteral); !literal {
		t.refuse(e, "a PrefixMap of a computed object")
	}
	table := t.constant(e.ArgumentList[0], in).Ref.(*jsvalue.Object)
	m := &prefixMap{Prefixes: builtin.NewPrefixes(table.Keys)}
	for _, prefix := range m.Sorted {
		v, _ := table.Get(prefix)
		m.values = append(m.values, v)
	}
	return always(value{Kind: jsvalue.KindPrefixMap, Ref: m})
}

// table returns the content of a Map or a Set whose keys are strings.
func (t *translator) table(at ast.Node, entries value, pairs bool) *jsvalue.Object {
	l, ok := entries.Ref.(*jsvalue.List)
	if !ok {
		t.refuse(at, "a Map or Set of something other than a list")
	}
	r := &jsvalue.Object{Index: make(map[string]int)}
	for _, entry := range l.Items {
		key, v := entry, value{}
		if pair, ok := entry.Ref.(*jsvalue.List); pairs && ok && len(pair.Items) == 2 {
			key, v = pair.Items[0], pair.Items[1]
		} else if pairs {
			t.refuse(at, "a Map with an entry that is not a pair")
		}
		if key.Kind != jsvalue.KindText {
			t.refuse(at, "a Map or Set with a key that is not a string")
		}
		if i, known := r.Index[key.Text]; known {
			r.Values[i] = v
			continue
		}
		r.Index[key.Text] = len(r.Keys)
		r.Keys, r.Values = append(r.Keys, key.Text), append(r.Values, v)
	}
	return r
}

// prefixMap is a PrefixMap with its values in the order of the sorted prefixes.
type prefixMap struct {
	*builtin.Prefixes
	values []value
}

// keyOf returns the name of a property in a literal, unless it is computed.
func keyOf(p *ast.PropertyKeyed) (string, bool) {
	if p.Computed || p.Kind != ast.PropertyKindValue {
		return "", false
	}
	switch key := p.Key.(type) {
	case *ast.StringLiteral:
		return key.Value.String(), true
	case *ast.Identifier:
		return key.Name.String(), true
	case *ast.NumberLiteral:
		return key.Literal, jsvalue.IsArrayIndex(key.Literal)
	}
	return "", false
}
