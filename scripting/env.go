package scripting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dop251/goja"
	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/flow"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/internal/rewrite"
	"outrider/scripting/spelling"
)

// An environment creates `ctx.env`, and is its prototype, so that it sees each read of a variable that is not
// listed or not set. Such a variable is undefined, but a guard cannot use it in a check; see
// access.RequiredVariables. It implements goja.DynamicObject.
type environment struct {
	rt      *runtime
	current *goja.Object // ctx.env of the current call; a test can have its own
	missing string       // the last variable that was not there; it outlives the call, as a cached value does
	failure *goja.Object // what require has thrown in this run; each checkpoint throws it again
}

// installEnvironment returns the `ctx.env` of the script.
func (rt *runtime) installEnvironment() *goja.Object {
	rt.env.rt = rt
	require := rt.Function(rewrite.Require, rt.env.require)
	jsvalue.Must(rt.JS.GlobalObject().DefineDataProperty(rewrite.Require, require, goja.FLAG_FALSE, goja.FLAG_FALSE, goja.FLAG_FALSE))
	rt.env.current = rt.env.newObject(rt.script.options.Env)
	return rt.env.current
}

func (e *environment) newObject(variables map[string]string) *goja.Object {
	rt := e.rt
	object, prototype := rt.JS.NewObject(), rt.JS.NewDynamicObject(e)
	jsvalue.Must(prototype.SetPrototype(nil))
	jsvalue.Must(object.SetPrototype(prototype))
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		value := variables[name]
		if !rt.script.options.TraceReturns {
			rt.Define(object, name, rt.Text(value))
			continue
		}
		rt.defineGetter(object, name, func() goja.Value {
			if rt.isTraced() && !slices.Contains(rt.Inputs.Trace.Env, name) {
				rt.Inputs.Trace.Env = append(rt.Inputs.Trace.Env, name)
			}
			return rt.Text(value)
		})
	}
	return rt.Freeze(object)
}

func (e *environment) Get(name string) goja.Value {
	if isReadByEngine(name) {
		return nil
	}
	e.missing = chars.ShortName(chars.OneLine(name))
	if s := e.rt.script; s.isNewUnlisted(name) {
		s.log.Warnf("%s: %s", s.where(e.rt.JS.CaptureCallStack(0, nil)), s.describeMissing(e.missing))
	}
	return nil
}

func (*environment) Has(string) bool             { return false }
func (*environment) Keys() []string              { return nil }
func (*environment) Set(string, goja.Value) bool { return false }
func (*environment) Delete(string) bool          { return true }

// require is [rewrite.Require]. The script cannot catch its error, which would skip the check for every client.
func (e *environment) require(call goja.FunctionCall) goja.Value {
	value := call.Argument(0)
	if _, isText := value.(goja.String); isText {
		return value
	}
	for _, argument := range call.Arguments[1:] {
		if name := cmp.Or(argument.String(), e.missing); name != "" && e.current.Get(name) == nil && isMissing(value) {
			e.failure = e.rt.JS.NewTypeError("%s", "a guard cannot check access with a missing variable; "+e.rt.script.describeMissing(name))
			panic(e.failure)
		}
	}
	return value
}

// isMissing reports whether a value is undefined or NaN, or a collection that has undefined as an element or a key.
func isMissing(value goja.Value) bool {
	object, ok := value.(*goja.Object)
	if !ok {
		return goja.IsUndefined(value) || goja.IsNaN(value)
	}
	method := "has"
	switch jsvalue.ClassOf(object) {
	case "Array":
		method = "includes"
	case "Set", "Map":
	case "Object":
		return slices.Contains(object.Keys(), "undefined")
	default:
		return false
	}
	has, ok := goja.AssertFunction(object.Get(method))
	if !ok {
		return false
	}
	found, err := has(object, goja.Undefined())
	if err != nil {
		panic(err)
	}
	return found.ToBoolean()
}

// warnOfUnlisted warns of the variables that the code names and script.env does not list.
func (s *Script) warnOfUnlisted(reads []flow.VariableRead) {
	slices.SortFunc(reads, func(a, b flow.VariableRead) int { return cmp.Compare(a.At.Idx0(), b.At.Idx0()) })
	for _, read := range reads {
		if s.isNewUnlisted(read.Name) {
			s.log.Warnf("%s: %s", s.source.Place(s.source.At(read.At.Idx0())), s.describeMissing(read.Name))
		}
	}
}

// warnOfEmpty warns of the empty variables that a guard checks access with. Docker Compose and shells make an
// empty variable of an unset one.
func (s *Script) warnOfEmpty(required map[ast.Expression][]string) {
	byPosition := func(a, b ast.Expression) int { return cmp.Compare(a.Idx0(), b.Idx0()) }
	for _, use := range slices.SortedFunc(maps.Keys(required), byPosition) {
		for _, name := range required[use] {
			if value, isSet := s.options.Env[name]; isSet && value == "" && s.throttle.First("ctx.env."+name) {
				s.log.Warnf("%s: ctx.env.%s is empty, and any client can send an empty key: set it, or write `|| ''` if it is no secret", s.source.Place(s.source.At(use.Idx0())), name)
			}
		}
	}
}

// isNewUnlisted reports whether script.env does not list a variable, once for each name.
func (s *Script) isNewUnlisted(name string) bool {
	_, isSet := s.options.Env[name]
	return !isSet && !slices.Contains(s.options.ListedEnv, name) && s.throttle.First("ctx.env."+name)
}

func (s *Script) describeMissing(name string) string {
	if slices.Contains(s.options.ListedEnv, name) {
		return fmt.Sprintf("ctx.env.%s is undefined: set it in the sidecar's environment", name)
	}
	return fmt.Sprintf("ctx.env.%s is undefined: list it in script.env%s", name, spelling.DidYouMean(name, s.options.ListedEnv))
}
