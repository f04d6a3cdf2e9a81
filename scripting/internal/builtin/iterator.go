package builtin

import (
	"strconv"

	"github.com/dop251/goja"

	"outrider/scripting/internal/jsvalue"
)

// arrayIterators lends iterators to for-of and to destructuring. The script never sees them, so one object
// serves as the iterable, the iterator and each result, and is used again.
type arrayIterators struct {
	realm        *Realm
	values, next goja.Value   // the originals
	prototype    *goja.Object // of the engine's array iterators
	iterate      *goja.Object // the prototype of these
	free         []*arrayIterator
}

const maxFreeIterators = 8

func (a *arrayIterators) init(r *Realm) {
	a.realm, a.values = r, r.Prototype("Array").GetSymbol(goja.SymIterator)
	a.prototype = a.values.Export().(jsvalue.Native)(goja.FunctionCall{This: r.JS.NewArray()}).(*goja.Object).Prototype()
	a.next, a.iterate = a.prototype.Get("next"), r.JS.CreateObject(nil)
	jsvalue.Must(a.iterate.SetSymbol(goja.SymIterator, func(call goja.FunctionCall) goja.Value { return call.This }))
}

// iterable returns v itself unless it is a short array that is iterated in the standard way.
func (a *arrayIterators) iterable(v goja.Value, rows bool) goja.Value {
	list, ok := v.(*goja.Object)
	if !ok || list.ClassName() != "Array" || list.GetSymbol(goja.SymIterator) != a.values ||
		a.prototype.Get("next") != a.next || a.prototype.Get("return") != nil || list.Get("length").ToInteger() > shortWork {
		return v
	}
	var it *arrayIterator
	if last := len(a.free) - 1; last >= 0 {
		it, a.free = a.free[last], a.free[:last]
	} else {
		it = &arrayIterator{owner: a}
		js := a.realm.JS
		it.object, it.next, it.close = js.NewDynamicObject(it), js.ToValue(it.step), js.ToValue(it.release)
		jsvalue.Must(it.object.SetPrototype(a.iterate))
	}
	it.list, it.index, it.rows = list, 0, rows
	return it.object
}

type arrayIterator struct {
	noProperties
	owner              *arrayIterators
	object, list       *goja.Object // list is nil after the end
	next, close, value goja.Value
	index              int
	rows               bool
}

func (it *arrayIterator) step(call goja.FunctionCall) goja.Value {
	if it.list == nil || int64(it.index) >= it.list.Get("length").ToInteger() {
		return it.release(call)
	}
	it.index++
	if it.value = it.list.Get(strconv.Itoa(it.index - 1)); it.rows {
		it.value = it.owner.iterable(it.value, false)
	}
	return it.object
}

func (it *arrayIterator) release(goja.FunctionCall) goja.Value {
	if it.list != nil && len(it.owner.free) < maxFreeIterators {
		it.owner.free = append(it.owner.free, it)
	}
	it.list, it.value = nil, nil
	return it.object
}

func (it *arrayIterator) Get(key string) goja.Value {
	switch key {
	case "done":
		return it.owner.realm.boolean(it.list == nil)
	case "value":
		return it.value
	case "next":
		return it.next
	case "return":
		return it.close
	}
	return nil
}

// noProperties implements goja.DynamicObject for objects that only carry a Go value.
type noProperties struct{}

func (noProperties) Get(string) goja.Value       { return nil }
func (noProperties) Set(string, goja.Value) bool { return false }
func (noProperties) Has(string) bool             { return false }
func (noProperties) Delete(string) bool          { return false }
func (noProperties) Keys() []string              { return nil }
