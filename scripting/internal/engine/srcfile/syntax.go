package srcfile

import (
	"reflect"

	"github.com/dop251/goja/ast"
)

// Walk visits the nodes of a syntax tree in source order. visit returns whether to
// descend into the node. Package ast has no walker of its own.
func Walk(root any, visit func(node any) bool) { walkValue(reflect.ValueOf(root), visit) }

// WalkChildren is [Walk] without a visit to the parent itself.
func WalkChildren(parent any, visit func(node any) bool) {
	walkValue(reflect.ValueOf(parent).Elem(), visit)
}

func walkValue(v reflect.Value, visit func(node any) bool) {
	switch v.Kind() {
	case reflect.Interface:
		walkValue(v.Elem(), visit)
	case reflect.Pointer:
		if v.IsNil() || v.Type().Elem().PkgPath() != reflect.TypeFor[ast.Program]().PkgPath() || !visit(v.Interface()) {
			return
		}
		walkValue(v.Elem(), visit)
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[[]*ast.VariableDeclaration]() { // lists declarations a second time
			return
		}
		for i := range v.Len() {
			walkValue(v.Index(i), visit)
		}
	case reflect.Struct:
		for i := range v.NumField() { //nolint:modernize // Fields also describes each field, which takes longer than the walk
			walkValue(v.Field(i), visit)
		}
	}
}

// IsIdentifier reports whether an expression is the variable with this name.
func IsIdentifier(e ast.Expression, name string) bool {
	id, ok := e.(*ast.Identifier)
	return ok && id.Name.String() == name
}

// DeclaredBy returns the bindings of a var, let or const statement; nil for other nodes.
func DeclaredBy(node any) []*ast.Binding {
	switch node := node.(type) {
	case *ast.VariableStatement:
		return node.List
	case *ast.LexicalDeclaration:
		return node.List
	}
	return nil
}

// A Function has the parts that function literals and arrow functions share.
type Function struct {
	Parameters       *ast.ParameterList
	Body             ast.Node // a block or an expression
	Async, Generator bool
}

// FunctionOf returns the parts of a function; the zero value for other expressions.
func FunctionOf(e ast.Expression) Function {
	switch f := e.(type) {
	case *ast.FunctionLiteral:
		return Function{f.ParameterList, f.Body, f.Async, f.Generator}
	case *ast.ArrowFunctionLiteral:
		return Function{f.ParameterList, f.Body, f.Async, false}
	}
	return Function{}
}

// KeyOf returns the key of a property in an object literal or a pattern; "" if it is computed or a spread.
func KeyOf(p ast.Property) string {
	switch p := p.(type) {
	case *ast.PropertyShort:
		return p.Name.Name.String()
	case *ast.PropertyKeyed:
		if key, ok := p.Key.(*ast.StringLiteral); ok {
			return key.Value.String()
		}
	}
	return ""
}
