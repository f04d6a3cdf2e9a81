package rewrite

import (
	"reflect"
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"
	"github.com/dop251/goja/token"
	"github.com/dop251/goja/unistring"

	"outrider/scripting/internal/srcfile"
)

// lendIterators passes the source of for-of, and of a declaration such as const [a, b], through [Items].
func lendIterators(node any) {
	for _, b := range srcfile.DeclaredBy(node) {
		if _, ok := b.Target.(*ast.ArrayPattern); ok {
			b.Initializer = through(Items, b.Initializer)
		}
	}
	loop, ok := node.(*ast.ForOfStatement)
	if !ok {
		return
	}
	name := Items
	if d, ok := loop.Into.(*ast.ForDeclaration); ok {
		if _, ok := d.Target.(*ast.ArrayPattern); ok {
			name = Rows
		}
	}
	loop.Source = through(name, loop.Source)
}

// through passes an iterable through a function, if the position is known at which the engine would report
// that it is not iterable.
func through(name string, e ast.Expression) ast.Expression {
	switch e := e.(type) {
	case *ast.Identifier:
		return call(name, e.Idx, e)
	case *ast.DotExpression:
		return call(name, e.Identifier.Idx, e)
	case *ast.CallExpression:
		return call(name, e.LeftParenthesis, e)
	case *ast.ArrayLiteral:
		return call(name, e.LeftBracket, e)
	}
	return e
}

// checkIterations adds checkpoints to the iterations that have no body and may not end: a spread in an array or
// in arguments, and a pattern with a rest. It comes before lendIterators, which then leaves those patterns alone.
func checkIterations(nodes []any) {
	declared := checkDeclarations(nodes)
	for _, node := range nodes {
		for e := range operandsOf(node) {
			if spread, ok := (*e).(*ast.SpreadElement); ok {
				spread.Expression = call(Spread, spread.Idx0(), spread.Expression)
			} else if pattern, ok := (*e).(*ast.ArrayPattern); ok && pattern.Rest != nil {
				*e = throughRest(pattern)
			}
		}
		for field, value := range reflect.ValueOf(node).Elem().Fields() {
			if field.Type != reflect.TypeFor[ast.BindingTarget]() {
				continue
			}
			if pattern, ok := reflect.TypeAssert[*ast.ArrayPattern](value); ok && pattern.Rest != nil && !declared[pattern] {
				value.Set(reflect.ValueOf(throughRest(pattern)))
			}
		}
	}
}

// checkDeclarations passes x in const [a, ...b] = x through [Spread], and returns those patterns. Unlike
// throughRest, this also works for a proxy and for an object without a prototype.
func checkDeclarations(nodes []any) map[*ast.ArrayPattern]bool {
	declared := make(map[*ast.ArrayPattern]bool)
	for _, node := range nodes {
		for _, b := range srcfile.DeclaredBy(node) {
			if pattern, ok := b.Target.(*ast.ArrayPattern); ok && pattern.Rest != nil && b.Initializer != nil && !declared[pattern] {
				b.Initializer, declared[pattern] = call(Spread, pattern.LeftBracket, b.Initializer), true
			}
		}
	}
	return declared
}

// checkCopies passes x in { ...x } and in const { a, ...b } = x through [Fields].
func checkCopies(node any) {
	for _, b := range srcfile.DeclaredBy(node) {
		if pattern, ok := b.Target.(*ast.ObjectPattern); ok && pattern.Rest != nil && b.Initializer != nil {
			b.Initializer = call(Fields, pattern.LeftBrace, b.Initializer)
		}
	}
	if literal, ok := node.(*ast.ObjectLiteral); ok {
		for _, property := range literal.Value {
			if spread, ok := property.(*ast.SpreadElement); ok {
				spread.Expression = call(Fields, spread.Idx0(), spread.Expression)
			}
		}
	}
}

// checkObjectRests turns { a, ...b } into { [RestOfFields]: {} = 0, a, ...b }, except where checkCopies applies.
func checkObjectRests(nodes []any) {
	declared := make(map[any]bool)
	for _, node := range nodes {
		for _, b := range srcfile.DeclaredBy(node) {
			declared[b.Target] = true
		}
		if pattern, ok := node.(*ast.ObjectPattern); ok && pattern.Rest != nil && !declared[pattern] {
			at := pattern.LeftBrace
			ignored := &ast.AssignExpression{
				Operator: token.ASSIGN, Left: &ast.ObjectPattern{LeftBrace: at, RightBrace: at}, Right: &ast.NumberLiteral{Idx: at, Value: int64(0)},
			}
			pattern.Properties = slices.Insert(pattern.Properties, 0, inherited(RestOfFields, at, ignored))
		}
	}
}

// throughRest turns [a, ...b] into { [Rest]: [a, ...b] }. A call would not do: the value of a parameter or of a
// nested pattern is no expression.
func throughRest(pattern *ast.ArrayPattern) *ast.ObjectPattern {
	at := pattern.LeftBracket
	return &ast.ObjectPattern{LeftBrace: at, RightBrace: pattern.RightBracket, Properties: []ast.Property{inherited(Rest, at, pattern)}}
}

// inherited returns the part of a pattern that reads the property whose key is in a global.
func inherited(global unistring.String, at file.Idx, target ast.Expression) ast.Property {
	return &ast.PropertyKeyed{Key: &ast.Identifier{Name: global, Idx: at}, Computed: true, Kind: ast.PropertyKindValue, Value: target}
}
