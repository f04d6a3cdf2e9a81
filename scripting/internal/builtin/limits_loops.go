package builtin

import (
	"reflect"
	"slices"

	"github.com/dop251/goja"
)

// limitIterations adds checkpoints to the built-in functions that consume an iterable. It may never end, and
// neither its steps nor a callback need be code of the script.
func (r *Realm) limitIterations() {
	watch := func(args []goja.Value) {
		if len(args) > 0 {
			args[0] = r.iterators.required(args[0])
		}
	}
	for _, name := range []string{"Set", "Map", "WeakSet", "WeakMap", "AggregateError"} {
		r.limitConstructor(name, watch)
	}
	r.before(r.Global("Object"), "fromEntries", func(call goja.FunctionCall) { watch(call.Arguments) })
	for _, name := range []string{"all", "allSettled", "any", "race"} {
		r.before(r.Global("Promise"), name, func(call goja.FunctionCall) { watch(call.Arguments) })
	}
	for _, class := range []*goja.Object{r.Global("Array"), r.Global("Uint8Array").Prototype()} {
		r.before(class, "from", func(call goja.FunctionCall) {
			if len(call.Arguments) == 0 {
				return
			}
			length := r.limitSource(&call.Arguments[0], "the array of Array.from()")
			if len(call.Arguments) > 1 {
				r.limitCallback(&call.Arguments[1], length)
			}
		})
	}
}

// limitSource prepares an iterable or an array-like object from which an array is made, and returns its length;
// 0 if it has none.
func (r *Realm) limitSource(source *goja.Value, what string) float64 {
	steady := r.watchedList(*source)
	length := lengthOf(steady)
	r.reserveItems(length, maxElements, elementBytes, what)
	if *source = r.iterators.watched(*source); *source == nil {
		*source = steady
	}
	return length
}

// limitCallback adds a checkpoint to a callback that is called many times, since it may be a built-in function.
func (r *Realm) limitCallback(callback *goja.Value, calls float64) {
	if calls <= fewCalls {
		return
	}
	if f, ok := goja.AssertFunction(*callback); ok {
		*callback = r.JS.ToValue(func(call goja.FunctionCall) goja.Value {
			r.host.Poll()
			return invoke(f, call.This, call.Arguments...)
		})
	}
}

// visitorOf adds a checkpoint to the callback of a method such as map. Its last argument is the list itself, also
// if the method runs on a view.
func (r *Realm) visitorOf(list *goja.Object, callback goja.Value) goja.Value {
	f, ok := goja.AssertFunction(callback)
	if !ok {
		return callback
	}
	return r.JS.ToValue(func(call goja.FunctionCall) goja.Value {
		r.host.Poll()
		arguments := slices.Clone(call.Arguments)
		arguments[len(arguments)-1] = list
		return invoke(f, call.This, arguments...)
	})
}

// isArray is Array.isArray, which sees through proxies.
func (r *Realm) isArray(object *goja.Object) bool {
	return r.arrayIsArray(goja.FunctionCall{Arguments: []goja.Value{object}}).ToBoolean()
}

// watchedList returns v, or a view of it that has checkpoints and a fixed length. A limit and the function that
// it guards then see the same length. Arrays need no view, nor do short lists whose length is not computed.
func (r *Realm) watchedList(v goja.Value) goja.Value {
	object, ok := v.(*goja.Object)
	if !ok || r.hasPlainLength(object) && (object.ClassName() == "Array" || lengthOf(object) <= shortWork) {
		return v
	}
	length := r.JS.ToValue(lengthOf(object))
	target := r.JS.NewObject() // not the object itself: a proxy cannot hide what is frozen in its target
	if r.isArray(object) {
		target = r.JS.NewArray()
	}
	return r.JS.ToValue(r.JS.NewProxy(target, &goja.ProxyTrapConfig{
		Get: func(_ *goja.Object, name string, _ goja.Value) goja.Value {
			if name == "length" {
				return length
			}
			r.host.Poll()
			return object.Get(name) // nil for a hole
		},
		GetSym: func(_ *goja.Object, symbol *goja.Symbol, _ goja.Value) goja.Value { return object.GetSymbol(symbol) },
		Has: func(_ *goja.Object, name string) bool {
			r.host.Poll()
			return r.has(goja.FunctionCall{Arguments: []goja.Value{object, r.Text(name)}}).ToBoolean()
		},
		DeleteProperty: func(_ *goja.Object, name string) bool { return passes(object.Delete(name)) },
		Set: func(_ *goja.Object, name string, value, _ goja.Value) bool {
			r.host.Poll()
			return passes(object.Set(name, value))
		},
	}))
}

// passes returns true, or throws the exception in err.
func passes(err error) bool {
	if err != nil {
		panic(err)
	}
	return true
}

func (r *Realm) hasPlainLength(object *goja.Object) bool {
	if object.ExportType() == reflect.TypeFor[goja.Proxy]() {
		return false
	}
	if object.ClassName() == "Array" {
		return true
	}
	own, ok := r.Descriptor(goja.FunctionCall{Arguments: []goja.Value{object, r.Text("length")}}).(*goja.Object)
	if !ok {
		return object.Prototype() == nil || r.hasPlainLength(object.Prototype())
	}
	if getter := own.Get("get"); getter != nil {
		return getter == r.typedLengthGetter
	}
	_, computed := own.Get("value").(*goja.Object)
	return !computed
}
