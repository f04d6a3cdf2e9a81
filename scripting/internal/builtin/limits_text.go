package builtin

import (
	"slices"
	"strings"

	"github.com/dop251/goja"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
)

// limitStrings limits the strings that methods of String create. Arguments are
// converted once, so that the checked value is the one that is used.
func (r *Realm) limitStrings() {
	proto := r.Prototype("String")
	r.limitString(proto, "repeat", func(text goja.String, args []goja.Value) float64 {
		args[0] = args[0].ToNumber()
		return float64(text.Length()) * args[0].ToFloat()
	})
	pad := func(_ goja.String, args []goja.Value) float64 {
		args[0] = args[0].ToNumber()
		return args[0].ToFloat()
	}
	r.limitString(proto, "padStart", pad)
	r.limitString(proto, "padEnd", pad)
	r.limitString(proto, "concat", func(text goja.String, args []goja.Value) float64 {
		size := text.Length()
		for i := range args {
			args[i] = r.asText(args[i])
			size += args[i].(goja.String).Length()
		}
		return float64(size)
	})
}

func (r *Realm) limitString(proto *goja.Object, name string, size func(text goja.String, args []goja.Value) float64) {
	what := name + "()"
	r.wrap(proto, name, func(original jsvalue.Native) jsvalue.Native {
		return func(call goja.FunctionCall) goja.Value {
			if jsvalue.IsNothing(call.This) || len(call.Arguments) == 0 {
				return original(call)
			}
			r.host.Poll()
			call.This, call.Arguments = r.asText(call.This), slices.Clone(call.Arguments) // see before
			r.checkSize(size(call.This.(goja.String), call.Arguments), maxText, what)
			return original(call)
		}
	})
}

// limitPieces limits the methods that divide a string, and announces those whose time can grow faster than
// its length.
func (r *Realm) limitPieces() {
	proto := r.Prototype("String")
	for _, name := range []string{"includes", "indexOf", "lastIndexOf", "normalize", "split"} {
		r.before(proto, name, func(call goja.FunctionCall) {
			if text, ok := call.This.(goja.String); !ok || text.Length() > maxText/longShare {
				r.host.Long()
			}
		})
	}
	r.before(proto, "split", func(call goja.FunctionCall) {
		if text, ok := call.This.(goja.String); ok && text.Length() > maxPieces {
			pieces := text.Length()
			if separator, ok := call.Argument(0).(goja.String); ok {
				pieces = strings.Count(text.String(), separator.String())
			}
			if limit := call.Argument(1); goja.IsNumber(limit) && limit.ToFloat() >= 0 {
				pieces = int(min(int64(pieces), limit.ToInteger()))
			}
			r.checkSize(float64(pieces), maxPieces, "the array of split()")
		}
	})
	iterate := proto.GetSymbol(goja.SymIterator).Export().(jsvalue.Native)
	limited := r.Function("[Symbol.iterator]", func(call goja.FunctionCall) goja.Value {
		if !jsvalue.IsNothing(call.This) {
			call.This = r.asText(call.This)
			r.checkSize(float64(call.This.(goja.String).Length()), maxPieces, "the list of characters")
		}
		return iterate(call)
	})
	jsvalue.Must(proto.DefineDataPropertySymbol(goja.SymIterator, limited, goja.FLAG_TRUE, goja.FLAG_TRUE, goja.FLAG_FALSE))
}

func (r *Realm) limitRaw() {
	r.before(r.Global("String"), "raw", func(call goja.FunctionCall) {
		template, ok := call.Argument(0).(*goja.Object)
		if !ok {
			return
		}
		if parts, ok := template.Get("raw").(*goja.Object); ok {
			r.checkSize(lengthOf(parts), maxArgs, "the template of String.raw()")
			size := textIn(parts, int(lengthOf(parts)))
			for _, value := range call.Arguments[1:] {
				size += textLength(value)
			}
			r.checkSize(size, maxJoined, "the text of String.raw()")
		}
	})
}

// limitErrorText limits the recursion for an error that is its own message. The engine does not count those
// calls, and Go ends a process whose stack overflows.
func (r *Realm) limitErrorText() {
	depth := 0.0
	r.wrap(r.Prototype("Error"), "toString", func(original jsvalue.Native) jsvalue.Native {
		return func(call goja.FunctionCall) goja.Value {
			depth++
			defer func() { depth-- }()
			r.host.Poll()
			r.checkSize(depth, chars.MaxNesting, "the nesting of errors")
			return original(call)
		}
	})
}
