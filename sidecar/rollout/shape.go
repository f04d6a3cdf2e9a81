package rollout

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"

	"outrider/scripting/support/headroom"
	"outrider/scripting/support/textfile"
)

// checkShape returns an error if new data may be meant for other code than the old data. names are those in the
// older code. The error names no key, since keys may be secrets.
func checkShape(old, data []byte, names map[string]bool) error {
	const parsedMemory = 14 // per byte of JSON
	need := int64(len(old)+len(data)) * parsedMemory
	work := &headroom.Work{What: "its comparison with the older data", Size: int64(len(old) + len(data)), Estimate: need, Remedy: "save code and data one after the other"}
	return headroom.Run(work, func(job *headroom.Job) error {
		job.Grow(need)
		return compareShapes(old, data, names)
	})
}

func compareShapes(old, data []byte, names map[string]bool) error {
	before, _ := parseJSON(old)
	after, valid := parseJSON(data)
	if !valid && data != nil {
		return nil // loading it gives the position of the error
	}
	had, _ := before.(map[string]any)
	has, _ := after.(map[string]any)
	switch {
	case len(keysOnlyIn(had, has)) > 0:
		return errors.New("it has lost a top-level key, which the older code may need")
	case !sameTypes(before, after):
		return errors.New("one of its values has another type than the older code may expect")
	case renamesField([]any{before}, []any{after}, names):
		return errors.New("a field that the older code names has given way to a new one")
	}
	return nil
}

// renamesField reports whether the values at one place of the data, or at any place below it, have lost one of the
// named fields and gained a new one. All elements of an array are at the same place.
func renamesField(before, after []any, names map[string]bool) bool {
	had, has := make(fields), make(fields)
	had.add(before)
	has.add(after)
	isNamed := func(field string) bool { return names[field] }
	if slices.ContainsFunc(keysOnlyIn(had, has), isNamed) && len(keysOnlyIn(has, had)) > 0 {
		return true
	}
	for field, values := range had {
		if renamesField(values, has[field], names) {
			return true
		}
	}
	return false
}

// fields holds the values that each field has in a number of objects.
type fields map[string][]any

// add adds the objects among some values, including those in arrays.
func (f fields) add(values []any) {
	for _, value := range values {
		switch value := value.(type) {
		case []any:
			f.add(value)
		case map[string]any:
			for field, one := range value {
				f[field] = append(f[field], one)
			}
		}
	}
}

func keysOnlyIn[V any](a, b map[string]V) (keys []string) {
	for key := range a {
		if _, shared := b[key]; !shared {
			keys = append(keys, key)
		}
	}
	return keys
}

func parseJSON(content []byte) (value any, valid bool) {
	text, err := textfile.Decode(content)
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	return value, err == nil
}

// sameTypes reports whether two JSON values have the same types where both have a value. The first element stands
// for an array, and null fits any type.
func sameTypes(a, b any) bool {
	if a == nil || b == nil {
		return true
	}
	if reflect.TypeOf(a) != reflect.TypeOf(b) {
		return false
	}
	switch a := a.(type) {
	case []any:
		b := b.([]any)
		return len(a) == 0 || len(b) == 0 || sameTypes(a[0], b[0])
	case map[string]any:
		for key, value := range a {
			if !sameTypes(value, b.(map[string]any)[key]) {
				return false
			}
		}
	}
	return true
}
