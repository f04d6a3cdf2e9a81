package builtin

import (
	"cmp"
	"math"

	"github.com/dop251/goja"

	"outrider/scripting/internal/jsvalue"
)

// limitSort adds a checkpoint to each comparison, unless the list is short. standard is the order without an
// argument.
func (r *Realm) limitSort(proto *goja.Object, standard func(a, b goja.Value) int) {
	compare := r.JS.ToValue(func(call goja.FunctionCall) goja.Value {
		r.host.Poll()
		return r.JS.ToValue(standard(call.Argument(0), call.Argument(1)))
	})
	for _, name := range []string{"sort", "toSorted"} {
		r.wrap(proto, name, func(original jsvalue.Native) jsvalue.Native {
			return func(call goja.FunctionCall) goja.Value {
				if length := lengthOf(call.This); length > fewCalls {
					call.Arguments = []goja.Value{call.Argument(0)}
					r.limitCallback(&call.Arguments[0], length)
					if goja.IsUndefined(call.Arguments[0]) {
						call.Arguments[0] = compare
					}
				}
				return original(call)
			}
		})
	}
}

func (r *Realm) compareTexts(a, b goja.Value) int { return r.asText(a).CompareTo(r.asText(b)) }

// compareNumbers is the order of typed arrays, in which -0 precedes 0 and NaN is last.
func compareNumbers(a, b goja.Value) int {
	x, y := a.ToFloat(), b.ToFloat()
	if x == 0 && y == 0 {
		x, y = math.Copysign(1, x), math.Copysign(1, y)
	}
	return cmp.Compare(-y, -x) // it puts NaN first
}
