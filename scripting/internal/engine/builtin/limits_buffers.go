package builtin

import (
	"reflect"

	"github.com/dop251/goja"
)

// limitBuffers limits the size of buffers and typed arrays, which a script may take from a client.
func (r *Realm) limitBuffers() {
	r.beforeConstructor("ArrayBuffer", func(args []goja.Value) {
		args[0] = args[0].ToNumber()
		r.reserveItems(args[0].ToFloat(), maxElements, 1, "the ArrayBuffer")
	})
	for _, name := range []string{"transfer", "transferToFixedLength"} {
		r.before(r.Prototype("ArrayBuffer"), name, func(call goja.FunctionCall) {
			if size := call.Argument(0); goja.IsNumber(size) || goja.IsString(size) {
				r.reserveItems(size.ToFloat(), maxElements, 1, "the ArrayBuffer")
			}
		})
	}
	typed := r.typedArray().Get("prototype").(*goja.Object)
	r.limitFrom(r.typedArray())
	r.installJoin(typed, func(v goja.Value) float64 { return r.typedLength(goja.FunctionCall{This: v}).ToFloat() })
	r.limitSort(typed, compareNumbers)
	for _, name := range visitingMethods() {
		r.before(typed, name, func(call goja.FunctionCall) {
			if r.elementsIn(call.This) > fewCalls {
				copy(call.Arguments, r.watchCallback(call.Arguments, 0))
			}
		})
	}
	for _, name := range []string{
		"Int8Array", "Uint8Array", "Uint8ClampedArray", "Int16Array", "Uint16Array", "Int32Array", "Uint32Array",
		"Float16Array", "Float32Array", "Float64Array", "BigInt64Array", "BigUint64Array",
	} {
		what, width := "the "+name, r.Global(name).Get("BYTES_PER_ELEMENT").ToFloat()
		r.beforeConstructor(name, func(args []goja.Value) {
			if _, ok := args[0].(*goja.Object); ok {
				r.reserveItems(lengthOf(args[0]), maxElements, width, what)
			} else {
				r.reserveItems(args[0].ToFloat(), maxElements, width, what)
			}
		})
	}
}

// typedArray returns the class from which all typed arrays inherit.
func (r *Realm) typedArray() *goja.Object { return r.Global("Uint8Array").Prototype() }

func isTyped(object *goja.Object) bool {
	t := object.ExportType()
	return t != nil && t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Interface && t.Elem().Kind() != reflect.Array
}
