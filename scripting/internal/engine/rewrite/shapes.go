package rewrite

import (
	"slices"
	"strconv"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/engine/chars"
	"outrider/scripting/internal/engine/jsvalue"
	"outrider/scripting/internal/engine/srcfile"
)

// maxMembers keeps the search for a key short.
const maxMembers = 32

// shapeOf appends the values of a literal to a list. It returns nil for other expressions, and for a literal whose
// members are not simply those in the source.
func shapeOf(e ast.Expression, values *[]ast.Expression) *jsvalue.Shape {
	var members []ast.Expression
	var keys []string
	switch n := e.(type) {
	case *ast.ArrayLiteral:
		members = n.Value
	case *ast.ObjectLiteral:
		for _, p := range n.Value {
			members, keys = append(members, valueOf(p)), append(keys, keyOf(p))
		}
	default:
		return nil
	}
	if len(members) > maxMembers || slices.ContainsFunc(members, needsLiteral) || !arePlain(keys) {
		return nil
	}
	_, isList := e.(*ast.ArrayLiteral)
	s := &jsvalue.Shape{IsList: isList, Keys: slices.Clone(keys), Members: make([]jsvalue.Member, len(members))}
	jsvalue.SortKeys(s.Keys)
	for i, value := range members {
		if !isList {
			i = slices.Index(s.Keys, keys[i])
		}
		if s.Members[i] = (jsvalue.Member{Index: len(*values), Shape: shapeOf(value, values)}); s.Members[i].Shape == nil {
			*values = append(*values, value)
		}
	}
	return s
}

// keyOf is [srcfile.KeyOf] that also knows the keys of reactions, such as 503.
func keyOf(p ast.Property) string {
	if keyed, ok := p.(*ast.PropertyKeyed); ok {
		if number, ok := keyed.Key.(*ast.NumberLiteral); ok {
			if whole, ok := number.Value.(int64); ok && whole < 1000 {
				return strconv.FormatInt(whole, 10)
			}
		}
	}
	return srcfile.KeyOf(p)
}

// needsLiteral reports whether a member is a hole or a spread, or a function or class, which may take its key for its name.
func needsLiteral(e ast.Expression) bool {
	_, isClass := e.(*ast.ClassLiteral)
	return e == nil || isSpread(e) || isClass || srcfile.FunctionOf(e).Body != nil
}

// arePlain reports whether each key creates a property of that name.
func arePlain(keys []string) bool {
	for i, key := range keys {
		if key == "" || key == "__proto__" || !chars.IsASCII(key) || slices.Contains(keys[:i], key) {
			return false
		}
	}
	return true
}
