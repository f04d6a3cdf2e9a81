// Package jsvalue holds immutable JavaScript values that belong to no runtime: parsed JSON, and what
// translated scripts compute. It also inspects the engine's values, so that one reader can take both.
package jsvalue

import (
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/dop251/goja"

	"outrider/scripting/internal/chars"
)

// A Value is a JavaScript value of a translated script, of parsed JSON, or from [FromEngine].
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
	KindBoolean
	KindNumber
	KindText
	KindList      // *List
	KindObject    // *Object
	KindRegexp    // *regexp.Regexp
	KindPrefixMap // *plain.prefixMap
	KindMap       // *Object: its entries, or the keys of a Set; Text is Map or Set
	KindLookup    // input.Lookup: req.headers, req.query or req.cookies
	KindClusters  // ctx.clusters
	KindCluster   // Text is its name
	KindHost      // another host object: req, ctx, Math
	KindEngine    // goja.Value: an object or a symbol of the engine
)

// Text returns a string. Strings that JavaScript would change are left to the engine.
func Text(s string) Value {
	if !utf8.ValidString(s) {
		LeaveToEngine()
	}
	return Value{Kind: KindText, Text: s}
}

// Number returns n as a value.
func Number(n float64) Value { return Value{Kind: KindNumber, Number: n} }

// Boolean returns b as a value.
func Boolean(b bool) Value {
	if b {
		return Value{Kind: KindBoolean, Number: 1}
	}
	return Value{Kind: KindBoolean}
}

// OptionalText returns a string, or otherwise if it is absent.
func OptionalText(s string, present bool, otherwise Kind) Value {
	if !present {
		return Value{Kind: otherwise}
	}
	return Text(s)
}

// IsNothing reports whether v is undefined or null.
func (v Value) IsNothing() bool { return v.Kind == KindUndefined || v.Kind == KindNull }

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

// Equals reports whether v === other.
func (v Value) Equals(other Value) bool {
	if v.Kind != other.Kind {
		return false
	}
	switch v.Kind {
	case KindUndefined, KindNull:
		return true
	case KindBoolean, KindNumber:
		return v.Number == other.Number
	case KindText, KindCluster, KindHost:
		return v.Text == other.Text
	}
	return v.Ref == other.Ref
}

// Format converts a value to a string like a template string does.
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
		if original, ok := v.Ref.(goja.Value); ok {
			return original.String()
		}
	}
	LeaveToEngine()
	return ""
}

// RequireASCII returns a string whose positions are the same in Go and JavaScript, or leaves to the engine.
func (v Value) RequireASCII() string {
	if v.Kind != KindText || !chars.IsASCII(v.Text) {
		LeaveToEngine()
	}
	return v.Text
}

// RequireText returns the text of a string, and leaves other values to the engine.
func (v Value) RequireText() string {
	if v.Kind != KindText {
		LeaveToEngine()
	}
	return v.Text
}

// EngineNeeded is the panic value by which a call is handed over to the engine.
type EngineNeeded struct{}

// LeaveToEngine abandons the call of a translated script, which the engine then repeats.
// It never returns; its result lets it stand in a return statement.
func LeaveToEngine() Value { panic(EngineNeeded{}) }
