package builtin

import (
	"strconv"

	"github.com/dop251/goja"

	"outrider/scripting/internal/jsvalue"
)

// iterators lends iterators to the engine. The script never sees them, so one object serves as the iterable,
// the iterator and each result, and is used again. For arrays they are cheaper than the engine's own. They also
// add checkpoints where the engine iterates without running code of the script, as for [...x] and new Set(x).
type iterators struct {
	realm        *Realm
	values, next goja.Value   // the originals of arrays
	prototype    *goja.Object // of the engine's array iterators
	iterate      *goja.Object // the prototype of these
	free         []*iterator
}

const maxFreeIterators = 8

func (s *iterators) init(r *Realm) {
	s.realm, s.values = r, r.Prototype("Array").GetSymbol(goja.SymIterator)
	s.prototype = s.values.Export().(jsvalue.Native)(goja.FunctionCall{This: r.JS.NewArray()}).(*goja.Object).Prototype()
	s.next, s.iterate = s.prototype.Get("next"), r.JS.CreateObject(nil)
	jsvalue.Must(s.iterate.SetSymbol(goja.SymIterator, func(call goja.FunctionCall) goja.Value { return call.This }))
}

// cheaper returns v itself unless it is a short array that is iterated in the standard way.
func (s *iterators) cheaper(v goja.Value, rows bool) goja.Value {
	list, ok := v.(*goja.Object)
	if !ok || list.ClassName() != "Array" || list.GetSymbol(goja.SymIterator) != s.values ||
		s.prototype.Get("next") != s.next || s.prototype.Get("return") != nil || list.Get("length").ToInteger() > shortWork {
		return v
	}
	return s.lend(list, nil, rows)
}

// watched returns an iterable with the values of v and with checkpoints; nil if v is not iterable.
func (s *iterators) watched(v goja.Value) goja.Value {
	if jsvalue.IsNothing(v) {
		return nil
	}
	source := v.ToObject(s.realm.JS)
	if lent := s.cheaper(source, false); lent != goja.Value(source) {
		return lent
	}
	begin, ok := goja.AssertFunction(source.GetSymbol(goja.SymIterator))
	if !ok {
		return nil
	}
	inner := s.object(invoke(begin, v))
	advance, ok := goja.AssertFunction(inner.Get("next"))
	if !ok {
		s.realm.Throw("iterator.next is missing or not a function")
	}
	return s.lend(inner, advance, false)
}

// required is watched for a value that must be iterable. It leaves null and undefined to the engine.
func (s *iterators) required(v goja.Value) goja.Value {
	if jsvalue.IsNothing(v) {
		return v
	}
	iterable := s.watched(v)
	if iterable == nil {
		s.realm.Throw("object is not iterable")
	}
	return iterable
}

func (s *iterators) object(v goja.Value) *goja.Object {
	object, ok := v.(*goja.Object)
	if !ok {
		s.realm.Throw("Value is not an object: %s", v.String())
	}
	return object
}

func (s *iterators) lend(source *goja.Object, advance goja.Callable, rows bool) goja.Value {
	var it *iterator
	if last := len(s.free) - 1; last >= 0 {
		it, s.free = s.free[last], s.free[:last]
	} else {
		it = &iterator{owner: s}
		js := s.realm.JS
		it.object, it.next, it.close = js.NewDynamicObject(it), js.ToValue(it.step), js.ToValue(it.stop)
		jsvalue.Must(it.object.SetPrototype(s.iterate))
	}
	it.source, it.advance, it.index, it.rows = source, advance, 0, rows
	return it.object
}

type iterator struct {
	noProperties
	owner              *iterators
	object             *goja.Object
	source             *goja.Object  // an array or another iterator; nil after the end
	advance            goja.Callable // the method next of that iterator; nil for an array
	next, close, value goja.Value
	index              int
	rows               bool
}

func (it *iterator) step(goja.FunctionCall) goja.Value {
	it.index++
	it.owner.realm.pollAfter(it.index)
	if it.source == nil || !it.read() {
		it.release()
	} else if it.rows {
		it.value = it.owner.cheaper(it.value, false)
	}
	return it.object
}

// read takes the next value, and reports whether there is one.
func (it *iterator) read() bool {
	if it.advance == nil {
		if int64(it.index) > it.source.Get("length").ToInteger() {
			return false
		}
		it.value = it.source.Get(strconv.Itoa(it.index - 1))
		return true
	}
	result := it.owner.object(invoke(it.advance, it.source))
	if done := result.Get("done"); done != nil && done.ToBoolean() {
		return false
	}
	it.value = result.Get("value")
	return true
}

// stop is the method return, which ends an iteration early.
func (it *iterator) stop(goja.FunctionCall) goja.Value {
	if it.source != nil && it.advance != nil {
		if finish, ok := goja.AssertFunction(it.source.Get("return")); ok {
			invoke(finish, it.source)
		}
	}
	it.release()
	return it.object
}

func (it *iterator) release() {
	if it.source != nil && len(it.owner.free) < maxFreeIterators {
		it.owner.free = append(it.owner.free, it)
	}
	it.source, it.advance, it.value = nil, nil, nil
}

func (it *iterator) Get(key string) goja.Value {
	switch key {
	case "done":
		return it.owner.realm.boolean(it.source == nil)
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
