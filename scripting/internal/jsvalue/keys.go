package jsvalue

import (
	"reflect"
	"unicode/utf8"

	"github.com/dop251/goja"
	"github.com/dop251/goja/unistring"
)

// keysOf returns o.Keys(). That method allocates three times for each key, which is a large part of what a decision
// with header edits costs, so the keys of an ordinary object are read from the engine's private fields.
func keysOf(o *goja.Object) []string {
	if keys, ok := engineLayout.keys(o); ok {
		return keys
	}
	return o.Keys()
}

//nolint:gochecknoglobals // immutable table
var engineLayout = findLayout()

// A layout locates the properties of an ordinary object. The zero value matches no object.
type layout struct {
	ordinary reflect.Type // the implementation of such an object
	self     int          // the field of a goja.Object that holds its implementation
	names    int          // the field of the implementation that lists the names
	values   int          // and the one that maps them to their values
}

type propertyValues = map[unistring.String]goja.Value

// findLayout returns the zero value if a version of goja has other fields.
func findLayout() layout {
	self, ok := reflect.TypeFor[goja.Object]().FieldByName("self")
	if !ok || self.Type.Kind() != reflect.Interface {
		return layout{}
	}
	ordinary := reflect.ValueOf(goja.New().NewObject()).Elem().Field(self.Index[0]).Elem().Type()
	names, _ := ordinary.Elem().FieldByName("propNames")
	values, _ := ordinary.Elem().FieldByName("values")
	if names.Type != reflect.TypeFor[[]unistring.String]() || values.Type != reflect.TypeFor[propertyValues]() || len(values.Index) != 1 {
		return layout{}
	}
	return layout{ordinary: ordinary, self: self.Index[0], names: names.Index[0], values: values.Index[0]}
}

// keys returns false unless o is an ordinary object whose properties are all simple.
func (l *layout) keys(o *goja.Object) ([]string, bool) {
	if l.ordinary == nil {
		return nil, false
	}
	self := reflect.ValueOf(o).Elem().Field(l.self).Elem()
	if self.Type() != l.ordinary {
		return nil, false
	}
	names := self.Elem().Field(l.names)
	values := *(*propertyValues)(self.Elem().Field(l.values).Addr().UnsafePointer())
	keys := make([]string, names.Len())
	for i := range keys {
		keys[i] = names.Index(i).String()
		if !isSimpleName(keys[i]) || !isSimpleValue(values[unistring.String(keys[i])]) {
			return nil, false
		}
	}
	return keys, true
}

// isSimpleName reports whether a name is neither an array index, which is listed first, nor in UTF-16, which begins
// with a byte order mark.
func isSimpleName(name string) bool { return name != "" && name[0] > '9' && name[0] < utf8.RuneSelf }

// isSimpleValue reports whether a property is a bare value. One that is not enumerable has a descriptor instead.
func isSimpleValue(v goja.Value) bool {
	switch v.(type) {
	case goja.String, *goja.Object:
		return true
	}
	return v != nil && reflect.TypeOf(v).Kind() != reflect.Pointer
}
