package plain

import (
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/input"
	"outrider/scripting/internal/jsvalue"
)

// A link is a part of a chain such as a?.b.c(). It reports true if an optional part was
// missing, which ends the chain.
type link func(*call) (value, bool)

func (t *translator) chain(e ast.Expression, in *lexicalScope) link {
	switch e := e.(type) {
	case *ast.OptionalChain:
		inner := t.chain(e.Expression, in)
		return func(c *call) (value, bool) {
			if v, ended := inner(c); !ended {
				return v, false
			}
			return value{}, false
		}
	case *ast.Optional:
		inner := t.chain(e.Expression, in)
		return func(c *call) (value, bool) {
			v, ended := inner(c)
			return v, ended || v.IsNothing()
		}
	case *ast.DotExpression:
		return t.memberLink(e.Left, e.Identifier.Name.String(), in)
	case *ast.BracketExpression:
		if key, ok := e.Member.(*ast.StringLiteral); ok {
			return t.memberLink(e.Left, key.Value.String(), in)
		}
		left, key := t.chain(e.Left, in), t.expression(e.Member, in)
		return func(c *call) (value, bool) {
			v, ended := left(c)
			if ended {
				return v, true
			}
			return c.item(v, key(c)), false
		}
	case *ast.CallExpression:
		return t.call(e, in)
	}
	plain := t.expression(e, in)
	return func(c *call) (value, bool) { return plain(c), false }
}

func (t *translator) memberLink(of ast.Expression, key string, in *lexicalScope) link {
	if t.host(of, in) == "req" {
		if p := input.PropertyOf(key); p < input.PropTLS {
			return func(c *call) (value, bool) { return c.property(p), false }
		}
	}
	left := t.chain(of, in)
	return func(c *call) (value, bool) {
		v, ended := left(c)
		if ended {
			return v, true
		}
		return c.member(v, key), false
	}
}

// member returns a property.
func (c *call) member(v value, key string) value {
	switch v.Kind {
	case jsvalue.KindHost:
		return c.hostMember(v.Text, key)
	case jsvalue.KindLookup:
		if slices.Contains([]string{"get", "has", "getAll", "forEach", "toString"}, key) {
			jsvalue.LeaveToEngine()
		}
		found, present := c.find(v.Ref.(input.Lookup), key)
		return jsvalue.OptionalText(found, present, jsvalue.KindUndefined)
	case jsvalue.KindClusters:
		if c.healthOf(key).Known {
			return value{Kind: jsvalue.KindCluster, Text: key}
		}
		return value{}
	case jsvalue.KindCluster:
		return c.clusterMember(v.Text, key)
	case jsvalue.KindObject:
		if found, ok := v.Ref.(*jsvalue.Object).Get(key); ok {
			return found
		}
		if !jsvalue.IsInherited(key) {
			return value{}
		}
	case jsvalue.KindText:
		if key == "length" {
			return jsvalue.Number(float64(len(v.RequireASCII())))
		}
	case jsvalue.KindList:
		if key == "length" {
			return jsvalue.Number(float64(len(v.Ref.(*jsvalue.List).Items)))
		}
	}
	return jsvalue.LeaveToEngine()
}

// item returns the property with a computed name or position.
func (c *call) item(v, key value) value {
	if v.Kind == jsvalue.KindList && key.Kind == jsvalue.KindNumber {
		if i := int(key.Number); float64(i) == key.Number && i >= 0 {
			return element(v, i)
		}
	}
	if key.Kind == jsvalue.KindText && v.Kind != jsvalue.KindText && v.Kind != jsvalue.KindList {
		return c.member(v, key.Text)
	}
	return jsvalue.LeaveToEngine()
}

func element(v value, i int) value {
	l, ok := v.Ref.(*jsvalue.List)
	if !ok {
		jsvalue.LeaveToEngine()
	}
	if i < len(l.Items) {
		return l.Items[i]
	}
	return value{}
}
