package builtin

import (
	_ "embed"

	"github.com/dop251/goja"

	"outrider/scripting/internal/jsvalue"
)

//go:embed modern.js
var modernJS string

// modernNames returns what modern.js defines, by the object that gets it.
func modernNames() map[string][]string {
	return map[string][]string{
		"global":   {"Iterator"},
		"Object":   {"groupBy"},
		"Map":      {"groupBy"},
		"Error":    {"captureStackTrace"},
		"iterator": {"map", "filter", "flatMap", "take", "drop", "toArray", "forEach", "some", "every", "find", "reduce"},
	}
}

// installModern adds features of the language that are newer than the engine.
func (r *Realm) installModern() {
	var definitions *goja.Object
	for owner, names := range modernNames() {
		object := r.JS.GlobalObject()
		switch owner {
		case "global":
		case "iterator":
			iterate, _ := goja.AssertFunction(r.Prototype("Array").GetSymbol(goja.SymIterator))
			object = jsvalue.MustValue(iterate(r.JS.NewArray())).(*goja.Object).Prototype().Prototype()
		default:
			object = r.Global(owner)
		}
		for _, name := range names {
			r.defineLazily(object, name, func() goja.Value {
				if definitions == nil {
					define, _ := goja.AssertFunction(jsvalue.MustValue(r.JS.RunProgram(r.host.Cache.modern())))
					definitions = jsvalue.MustValue(define(goja.Undefined())).(*goja.Object)
				}
				return definitions.Get(owner).(*goja.Object).Get(name)
			})
		}
	}
	proto := r.Prototype("String")
	r.method(proto, "toWellFormed", func(call goja.FunctionCall) goja.Value { return r.Text(r.asText(call.This).String()) })
	r.method(proto, "isWellFormed", func(call goja.FunctionCall) goja.Value {
		text := r.asText(call.This)
		return r.JS.ToValue(r.Text(text.String()).StrictEquals(text))
	})
}
