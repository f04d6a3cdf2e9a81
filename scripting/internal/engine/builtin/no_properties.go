package builtin

import "github.com/dop251/goja"

// noProperties implements goja.DynamicObject for objects that only carry a Go value.
type noProperties struct{}

func (noProperties) Get(string) goja.Value       { return nil }
func (noProperties) Set(string, goja.Value) bool { return false }
func (noProperties) Has(string) bool             { return false }
func (noProperties) Delete(string) bool          { return false }
func (noProperties) Keys() []string              { return nil }
