package builtin

import (
	"math"
	"slices"
	"strconv"

	"github.com/dop251/goja"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
)

func (r *Realm) limitArrays() {
	proto := r.Prototype("Array")
	r.installJoin(proto)
	r.limitSort(proto, r.compareTexts)
	r.limitConcat(proto)
	r.limitFlat(proto)
	r.limitFlatMap(proto)
	for _, name := range append(visitingMethods(), "flatMap") {
		r.limitLoop(proto, name, true)
	}
	for _, name := range []string{
		"concat", "copyWithin", "fill", "flat", "includes", "indexOf", "lastIndexOf", "reverse", "shift", "slice", "sort", "splice",
		"toReversed", "toSorted", "toSpliced", "unshift", "with",
	} {
		r.limitLoop(proto, name, false)
	}
	for _, name := range []string{"entries", "keys", "values"} {
		what := "the array of " + name + "()"
		r.before(proto, name, func(call goja.FunctionCall) { r.checkSize(lengthOf(call.This), maxElements, what) })
	}
	defineSymbol(proto, goja.SymIterator, proto.Get("values"))
}

// visitingMethods of arrays and of typed arrays call a function for each element.
func visitingMethods() []string {
	return []string{"every", "filter", "find", "findIndex", "findLast", "findLastIndex", "forEach", "map", "reduce", "reduceRight", "some"}
}

// limitLoop limits a method that iterates over an array, or an array-like value.
func (r *Realm) limitLoop(proto *goja.Object, name string, visits bool) {
	what, unwatched := "the array of "+name+"()", float64(fewCalls)
	if name != "map" { // the others keep no results of the callback
		unwatched *= 8
	}
	r.wrap(proto, name, func(original jsvalue.Native) jsvalue.Native {
		return func(call goja.FunctionCall) goja.Value {
			r.host.Poll()
			list := call.This.ToObject(r.JS)
			call.This = r.watchedList(list)
			length := lengthOf(call.This)
			r.reserveItems(length, maxElements, elementBytes, what)
			if visits && len(call.Arguments) > 0 && (length > unwatched || call.This != list) {
				call.Arguments = slices.Clone(call.Arguments)
				call.Arguments[0] = r.visitorOf(list, call.Arguments[0])
			}
			if result := original(call); result != call.This {
				return result
			}
			return list
		}
	})
}

// lengthOf returns the length of an array or array-like object, and 0 for other values.
func lengthOf(v goja.Value) float64 {
	object, ok := v.(*goja.Object)
	if !ok {
		return 0
	}
	length := object.Get("length")
	if length == nil || goja.IsUndefined(length) {
		return 0
	}
	size := length.ToFloat()
	if math.IsNaN(size) {
		return 0
	}
	return size
}

func (r *Realm) limitConcat(proto *goja.Object) {
	r.before(proto, "concat", func(call goja.FunctionCall) {
		size := 0.0
		for _, argument := range call.Arguments {
			if list, ok := argument.(*goja.Object); ok && (r.isArray(list) || list.GetSymbol(goja.SymIsConcatSpreadable) != nil) {
				size += lengthOf(list)
			}
		}
		r.reserveItems(size, maxElements, elementBytes, "the array of concat()")
	})
}

// limitFlat counts the elements at all levels first: a list can contain another one many times.
func (r *Realm) limitFlat(proto *goja.Object) {
	var count func(list *goja.Object, level, depth int64, total float64) float64
	count = func(list *goja.Object, level, depth int64, total float64) float64 {
		length := lengthOf(list)
		total += length
		r.reserve(total*pieceBytes, "the array of flat()")
		r.checkSize(float64(level), chars.MaxNesting, "the nesting of flat()")
		for i := 0; i < int(length) && level < depth; i++ {
			if inner, ok := list.Get(strconv.Itoa(i)).(*goja.Object); ok && inner.ClassName() == "Array" {
				total = count(inner, level+1, depth, total)
			}
		}
		return total
	}
	r.before(proto, "flat", func(call goja.FunctionCall) {
		depth := int64(1)
		if !goja.IsUndefined(call.Argument(0)) {
			call.Arguments[0] = call.Arguments[0].ToNumber()
			depth = call.Arguments[0].ToInteger()
		}
		if list, ok := call.This.(*goja.Object); ok {
			count(list, 0, depth, 0)
		}
	})
}

// limitFlatMap counts the elements that the callback returns, before the engine copies them.
func (r *Realm) limitFlatMap(proto *goja.Object) {
	r.before(proto, "flatMap", func(call goja.FunctionCall) {
		callback, ok := goja.AssertFunction(call.Argument(0))
		if !ok {
			return
		}
		total := 0.0
		call.Arguments[0] = r.JS.ToValue(func(call goja.FunctionCall) goja.Value {
			r.host.Poll()
			result := invoke(callback, call.This, call.Arguments...)
			if list, ok := result.(*goja.Object); ok && r.isArray(list) {
				result = r.watchedList(list)
				total += lengthOf(result)
				r.reserve(total*pieceBytes, "the array of flatMap()")
			}
			return result
		})
	})
}
