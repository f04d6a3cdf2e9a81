package lint

import (
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/call/decision"
	"outrider/scripting/internal/engine/rewrite"
)

// checkAssignedMember warns of an assignment to a member of a prototype that the engine may bypass.
func (f *openCheckFinder) checkAssignedMember(target ast.Expression) {
	switch e := target.(type) {
	case *ast.DotExpression:
		f.checkPrototype(e, e.Left, e.Identifier.Name.String())
	case *ast.BracketExpression:
		if name := f.textOf(e.Member); name != nil {
			f.checkPrototype(e, e.Left, name.Value.String())
		}
	}
}

// checkDefinedMembers is checkAssignedMember for the functions that define properties.
func (f *openCheckFinder) checkDefinedMembers(call *ast.CallExpression) {
	if len(call.ArgumentList) < 2 {
		return
	}
	switch object, members := call.ArgumentList[0], call.ArgumentList[1]; f.flow.Global(call.Callee) {
	case "Object.defineProperty", "Reflect.defineProperty":
		if name := f.textOf(members); name != nil {
			f.checkPrototype(members, object, name.Value.String())
		}
	case "Object.defineProperties", "Object.assign":
		for name := range namedProperties(members) {
			f.checkPrototype(name, object, name.Value.String())
		}
	}
}

func (f *openCheckFinder) checkPrototype(at ast.Node, object ast.Expression, name string) {
	switch of := f.flow.Global(object); {
	case of == "URL.prototype" && (rewrite.IsURLProperty(name) || name == "toString"):
		f.warn(at, "a URL may ignore this change of its %s: write a function that takes the URL", name)
	case of == "Object.prototype" && slices.Contains(decision.Keys, name):
		f.warn(at, "a decision may not inherit %s from Object.prototype: write that key in the decision", name)
	}
}
