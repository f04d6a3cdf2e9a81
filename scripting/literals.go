package scripting

import (
	"github.com/dop251/goja"

	"outrider/scripting/internal/engine/jsvalue"
	"outrider/scripting/internal/engine/rewrite"
)

// literals takes the literal that route returns to the reader of decisions, past the engine. See [rewrite.Decision].
type literals struct {
	// awaited is the place in the call stack, from 1, of the function whose result only the host will see: route, or
	// one to which it has delegated. It is 0 while route is not running.
	awaited int
	value   jsvalue.Value     // the literal that this function has returned
	room    jsvalue.Room      // holds value until the call ends
	marker  goja.Value        // stands for value in the engine
	frames  []goja.StackFrame // reused storage
}

// callRoute returns the result of route.
func (rt *runtime) callRoute(call goja.FunctionCall) jsvalue.Value {
	l := &rt.literals
	if len(rt.script.shapes) > 0 {
		l.awaited = rt.stackDepth() + 1
		defer func() { l.awaited, l.value = 0, jsvalue.Value{} }()
	}
	if returned := rt.route(call); returned != l.marker {
		return jsvalue.FromEngine(returned)
	}
	return l.value
}

func (rt *runtime) stackDepth() int {
	rt.literals.frames = rt.JS.CaptureCallStack(0, rt.literals.frames[:0])
	return len(rt.literals.frames)
}

// installLiterals defines the functions that [rewrite.Decisions] has added to the script.
func (rt *runtime) installLiterals() {
	l, shapes := &rt.literals, rt.script.shapes
	l.marker = rt.JS.NewObject()
	caller := func() int { return rt.stackDepth() - 1 }
	rt.DefineHidden(rewrite.Decision, func(call goja.FunctionCall) goja.Value {
		number := call.Argument(0).ToInteger()
		if len(call.Arguments) == 0 || number < 0 || number >= int64(len(shapes)) { // the script has found this function
			return goja.Undefined()
		}
		shape, values := shapes[number], goja.FunctionCall{Arguments: call.Arguments[1:]}
		if caller() != l.awaited {
			return new(jsvalue.Room).Fill(shape, values).ToEngine(rt.JS) // l.room may hold a decision that is being read
		}
		l.value = l.room.Fill(shape, values)
		return l.marker
	})
	rt.DefineHidden(rewrite.Delegate, func(call goja.FunctionCall) goja.Value {
		if caller() == l.awaited {
			l.awaited++
		}
		return call.Argument(0)
	})
	rt.DefineHidden(rewrite.Returned, func(call goja.FunctionCall) goja.Value {
		l.awaited = min(l.awaited, caller())
		rt.checkpoint()
		return call.Argument(0)
	})
}
