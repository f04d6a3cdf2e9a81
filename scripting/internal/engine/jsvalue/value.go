// Package jsvalue holds immutable JavaScript values that belong to no runtime, which are those of parsed JSON.
// It also inspects the engine's values, so that one reader can take both.
package jsvalue

import (
	"math"
	"strconv"

	"github.com/dop251/goja"
)

// A Value is a JavaScript value of parsed JSON, or from [FromEngine].
type Value struct {
	Kind   Kind
	Text   string
	Number float64 // also 1 for true
	Ref    any     // what the kind says; compared by identity
}

// Kind is the type of a [Value].
type Kind uint8

// Kinds of values, with the type of their Ref. That of a primitive value may be its goja.Value.
const (
	KindUndefined Kind = iota
	KindNull
	KindUnknown // see [Unknown]
	KindBoolean
	KindNumber
	KindText
	KindList   // *List
	KindObject // *Object
	KindEngine // goja.Value: an object, a symbol or a BigInt of the engine
)

// Boolean returns b as a value.
func Boolean(b bool) Value {
	if b {
		return Value{Kind: KindBoolean, Number: 1}
	}
	return Value{Kind: KindBoolean}
}

// Unknown returns the value for a part of a literal in the source that only a call computes. A check must
// accept it wherever any value is valid.
func Unknown() Value { return Value{Kind: KindUnknown} }

// IsUnknown reports whether v is [Unknown].
func (v Value) IsUnknown() bool { return v.Kind == KindUnknown }

// IsNothing reports whether v is undefined or null, or may be because it is unknown.
func (v Value) IsNothing() bool { return v.Kind <= KindUnknown }

// IsNaN reports whether v is the number NaN.
func (v Value) IsNaN() bool { return v.Kind == KindNumber && math.IsNaN(v.Number) }

// Truthy reports whether v counts as true in a condition.
func (v Value) Truthy() bool {
	switch v.Kind {
	case KindUndefined, KindNull:
		return false
	case KindBoolean, KindNumber:
		return v.Number != 0 && !math.IsNaN(v.Number)
	case KindText:
		return v.Text != ""
	}
	return true
}

// Format converts a primitive value to a string like a template string does.
func (v Value) Format() string {
	switch v.Kind {
	case KindText:
		return v.Text
	case KindUndefined:
		return "undefined"
	case KindNull:
		return "null"
	case KindBoolean:
		return strconv.FormatBool(v.Number != 0)
	case KindNumber:
		if v.Number == math.Trunc(v.Number) && math.Abs(v.Number) < 1<<53 {
			return strconv.FormatInt(int64(v.Number), 10)
		}
	}
	return v.Ref.(goja.Value).String()
}
