// Package reuse finds the state that survives when a pooled value is reset.
package reuse

import "reflect"

// Survivors sets every field of the struct at pointer, calls reset, and returns the paths of the fields that are
// then neither zero nor an empty slice. reset may copy the values, but must not use them.
func Survivors(pointer any, reset func()) (paths []string) {
	root := reflect.ValueOf(pointer).Elem()
	eachField("", root, func(_ string, v reflect.Value) { fill(v) })
	reset()
	eachField("", root, func(path string, v reflect.Value) {
		if !v.IsZero() && (v.Kind() != reflect.Slice || v.Len() > 0) {
			paths = append(paths, path)
		}
	})
	return paths
}

// eachField visits the fields of a struct and of those within it. They can be set, even if they are not exported.
func eachField(path string, v reflect.Value, visit func(string, reflect.Value)) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			inner := path
			if field := v.Type().Field(i); !field.Anonymous {
				inner += "." + field.Name
			}
			eachField(inner, v.Field(i), visit)
		}
	case reflect.Array:
		for i := range v.Len() {
			eachField(path, v.Index(i), visit)
		}
	default:
		visit(path, reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem())
	}
}

func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Map, reflect.Chan, reflect.Func, reflect.UnsafePointer: // each is one pointer
		*(**int)(v.Addr().UnsafePointer()) = new(int)
	case reflect.Interface: // reflection cannot implement one, but all have the size of this
		*(*any)(v.Addr().UnsafePointer()) = new(int)
	default: // a number or a string
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}
