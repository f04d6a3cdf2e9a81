// Package bodydiff collects the bodies of two responses, and finds the fields in which they differ. JSON is
// compared by value, and other bodies byte for byte, each after decompression.
package bodydiff

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"slices"

	"outrider/scripting/support/fieldpath"
	"outrider/sidecar/internal/base/jsondiff"
)

// A Difference is the first one of its kind in two bodies.
type Difference struct {
	// Field names the place, in a form that can be ignored. It is empty for the whole body.
	Field string
	// Left and Right are what each body has there. If they are equal, only the values differ.
	Left, Right Type
	// Values has the exact place, and the JSON there. It is empty unless both bodies are JSON.
	Values jsondiff.Difference
	// Offset is that of the first byte that differs, unless both bodies are JSON.
	Offset int
}

// Type describes a value or a body for people.
type Type string

// The types.
const (
	Missing Type = "missing"
	Null    Type = "null"
	Boolean Type = "a boolean"
	Number  Type = "a number"
	Text    Type = "a text"
	List    Type = "a list"
	Object  Type = "an object"

	Empty Type = "empty"
	JSON  Type = "JSON"
	Bytes Type = "not JSON"
)

// Keys may be users' data, so there can be any number of them, with any length.
const (
	maxDifferences = 20  // of two bodies
	maxKey         = 64  // bytes of a key in a field
	maxField       = 256 // bytes of a field, after which no further key is added
	maxKeyDigits   = 4   // A key with more digits is an id or a date.
)

// Settled reports whether Compare has nothing to compute, because a body is missing or both have the same bytes.
func Settled(left, right *Body) bool {
	return unusable(left, right) != nil || left.head.Encoding == right.head.Encoding && bytes.Equal(left.data, right.data)
}

func unusable(left, right *Body) error {
	err := cmp.Or(left.err, right.err)
	if err == nil && (!left.complete || !right.complete) {
		return ErrIncomplete
	}
	return err
}

// Compare returns the differences outside the ignored fields, or why it cannot find them. The work and its
// temporary memory grow with the size of the bodies. It can be called only once for them.
func Compare(left, right *Body, ignore []string) ([]Difference, error) {
	if Settled(left, right) {
		return nil, unusable(left, right)
	}
	if err := left.decode(); err != nil {
		return nil, err
	}
	if err := right.decode(); err != nil || bytes.Equal(left.data, right.data) {
		return nil, err
	}
	one, other := left.json(), right.json()
	if one != nil && other != nil {
		return compareJSON(one, other, ignore)
	}
	d := Difference{Left: typeOfBody(left.data, one), Right: typeOfBody(right.data, other)}
	for d.Offset < min(len(left.data), len(right.data)) && left.data[d.Offset] == right.data[d.Offset] {
		d.Offset++
	}
	return []Difference{d}, nil
}

func typeOfBody(data, json []byte) Type {
	switch {
	case len(data) == 0:
		return Empty
	case json != nil:
		return JSON
	}
	return Bytes
}

func compareJSON(left, right []byte, ignore []string) (all []Difference, err error) {
	ignored := make([]fieldpath.Path, len(ignore))
	for i, text := range ignore {
		if ignored[i], err = fieldpath.Parse(text); err != nil {
			return nil, err
		}
	}
	var general fieldpath.Path
	var field []byte
	for found := range jsondiff.Differences(left, right, ignored) {
		general = appendGeneral(general[:0], found.Path)
		field = general.AppendTo(field[:0])
		l, r := typeOf(found.Left), typeOf(found.Right)
		if slices.ContainsFunc(all, func(d Difference) bool { return d.Field == string(field) && d.Left == l && d.Right == r }) {
			continue
		}
		found.Path = slices.Clone(found.Path)
		if all = append(all, Difference{Field: string(field), Left: l, Right: r, Values: found}); len(all) == maxDifferences {
			break
		}
	}
	return all, nil
}

// appendGeneral appends a path with * for the keys that are data, so that their differences form one group.
func appendGeneral(general, path fieldpath.Path) fieldpath.Path {
	size := 0
	for _, step := range path {
		if step.Kind == fieldpath.Member && (isData(step.Key) || size > maxField) {
			step = fieldpath.Step{Kind: fieldpath.Any}
		}
		general, size = append(general, step), size+len(step.Key)+1
	}
	return general
}

func isData(key string) bool {
	digits := 0
	for _, c := range []byte(key) {
		if '0' <= c && c <= '9' {
			digits++
		}
	}
	return len(key) > maxKey || digits > maxKeyDigits || digits > 0 && digits == len(key)
}

func typeOf(value jsontext.Value) Type {
	switch value.Kind() {
	case jsontext.KindNull:
		return Null
	case jsontext.KindTrue, jsontext.KindFalse:
		return Boolean
	case jsontext.KindNumber:
		return Number
	case jsontext.KindString:
		return Text
	case jsontext.KindBeginArray:
		return List
	case jsontext.KindBeginObject:
		return Object
	default:
		return Missing
	}
}
