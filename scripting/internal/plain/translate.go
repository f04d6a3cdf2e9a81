package plain

import (
	"fmt"
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"

	"outrider/scripting/internal/builtin"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/internal/lint"
	"outrider/scripting/internal/srcfile"
)

// An expression and a statement are translated code.
type (
	expression func(*call) value
	statement  func(*call) (value, flow)
)

// A translator converts a syntax tree into closures.
type translator struct {
	bundled   bool            // the script begins with the bundler's helpers
	functions map[string]bool // functions that are being translated, to find recursion
	slots     int
	nodes     int
	unset     int // within a constant: the number of slots around it, which have no value at load
}

// maxNodes limits the code that functions expand to, because each call is translated
// separately.
const maxNodes = 20_000

// A refusal says which part of a script needs the engine.
type refusal struct {
	at      file.Idx
	message string
}

func (t *translator) refuse(node ast.Node, format string, args ...any) {
	panic(refusal{node.Idx0(), fmt.Sprintf(format, args...)})
}

// Translate converts a route function. If a part of the script needs the engine, it returns
// nil and the reason with its position.
func Translate(code *srcfile.File, found *lint.Findings, options Options) (plain *Script, reason string) {
	t := &translator{bundled: found.Bundled, functions: make(map[string]bool)}
	defer func() {
		if x := recover(); x != nil {
			why, ok := x.(refusal)
			if !ok {
				why = refusal{message: "an expression that only the engine can evaluate"}
			}
			plain, reason = nil, fmt.Sprintf("%s: %s", code.Place(code.At(why.at)), why.message)
		}
	}()
	top := t.topLevel(found.Body)
	parameters, body := t.function(found.RouteFunction)
	plain = &Script{options: options, env: envOf(options.Env)}
	inside := &lexicalScope{outer: top, names: make(map[string]*binding)}
	var destructure []func(*call)
	for i, host := range []value{{Kind: jsvalue.KindHost, Text: "req"}, {Kind: jsvalue.KindHost, Text: "ctx"}} {
		if i < len(parameters) {
			destructure = append(destructure, t.bind(inside, parameters[i].Target, always(host), &host)...)
		}
	}
	plain.body = precededBy(destructure, t.functionBody(body, inside))
	plain.slots = t.slots
	return plain, ""
}

// precededBy returns a statement that runs the steps and then the body.
func precededBy(steps []func(*call), body statement) statement {
	if len(steps) == 0 {
		return body
	}
	return func(c *call) (value, flow) {
		for _, step := range steps {
			step(c)
		}
		return body(c)
	}
}

// topLevel declares the constants and functions of the module. Code that runs there could
// change them, so it needs the engine.
func (t *translator) topLevel(body []ast.Statement) *lexicalScope {
	top := &lexicalScope{names: make(map[string]*binding)}
	t.hoist(top, body)
	for _, s := range body {
		switch s := s.(type) {
		case *ast.FunctionDeclaration, *ast.EmptyStatement:
		case *ast.ReturnStatement: // of a bundle: its exports
		case *ast.LexicalDeclaration, *ast.VariableStatement:
			t.declareConstants(top, srcfile.DeclaredBy(s))
		case *ast.ExpressionStatement:
			if !isExport(s.Expression) {
				t.refuse(s, "code at the top level, outside of functions")
			}
		default:
			t.refuse(s, "code at the top level, outside of functions")
		}
	}
	return top
}

// isExport reports whether an expression is "use strict" or one that the bundler writes to
// export names.
func isExport(e ast.Expression) bool {
	if _, directive := e.(*ast.StringLiteral); directive {
		return true
	}
	call, ok := e.(*ast.CallExpression)
	return ok && srcfile.IsIdentifier(call.Callee, "__export")
}

// bundlerHelpers are the functions that the bundler declares before the author's modules.
//
//nolint:gochecknoglobals // immutable table
var bundlerHelpers = []string{
	"__create", "__defProp", "__getOwnPropDesc", "__getOwnPropNames", "__getProtoOf", "__hasOwnProp",
	"__export", "__copyProps", "__toESM", "__toCommonJS",
}

func (t *translator) declareConstants(in *lexicalScope, list []*ast.Binding) {
	for _, b := range list {
		if srcfile.IsIdentifier(b.Initializer, builtin.NodeGlobal) {
			t.refuse(b, "a module of Node")
		}
		id, ok := b.Target.(*ast.Identifier)
		if !ok {
			t.refuse(b, "this kind of declaration at the top level")
		}
		if t.bundled && slices.Contains(bundlerHelpers, id.Name.String()) {
			continue
		}
		declared := in.names[id.Name.String()]
		switch value := b.Initializer.(type) {
		case *ast.ArrowFunctionLiteral, *ast.FunctionLiteral:
			declared.function, declared.inside = value, in
		case *ast.CallExpression: // the route itself, as defineRoute(...)
			if !srcfile.IsIdentifier(value.Callee, "defineRoute") {
				t.refuse(value, "a call at the top level")
			}
			continue
		case nil:
			declared.constant = new(jsvalue.Value)
		default:
			constant := t.constant(value, in)
			declared.constant = &constant
		}
		declared.ready = true
	}
}

// constant evaluates an expression once, at load. It refuses one that depends on the call.
func (t *translator) constant(e ast.Expression, in *lexicalScope) value {
	outer := t.unset
	t.unset = t.slots
	compute := t.expression(e, in)
	t.unset = outer
	defer func() {
		if x := recover(); x != nil { // it needs a request, or the engine
			t.refuse(e, "a constant that is computed when the script is loaded")
		}
	}()
	call := &call{vars: make([]value, t.slots)}
	v := compute(call)
	if call.Seeded && in.outer != nil {
		jsvalue.LeaveToEngine()
	}
	if r, ok := v.Ref.(*jsvalue.Object); ok {
		r.Indexed()
	}
	return v
}
