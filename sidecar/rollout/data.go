package rollout

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"

	"outrider/scripting"
	"outrider/sidecar/watch"
)

// This file lets the data move forward when the code stands still or goes back. Otherwise a key that was removed
// from the data would keep working.

// takeNewData makes the active code with the data in the files the candidate, after the files were refused. The
// refusal then says what has become of the data.
func (c *Candidate) takeNewData() {
	v, s, from := c.versions, c.config.Settings, c.based.active.snapshot
	if s.Data == "" || from.hash() == NoScript {
		return
	}
	data, err := watch.ReadFile(s.Data, scripting.MaxData)
	if err != nil || bytes.Equal(data, from.Data) {
		return
	}
	old := from.Data
	if from.Data = data; from.hash() == v.inFiles.version {
		return // the refusal is about this data
	}
	if other := checkShape(old, data); other != nil {
		err = c.mode.overrule(&hold{other, " until the script is accepted"})
	}
	if err == nil && c.mode == Automatic && v.wasDataRolledBack(data) {
		err = errDataRolledBack
	}
	if err == nil {
		err = c.take(from)
	}
	if err != nil {
		c.refused = fmt.Errorf("%w\n%s has changed too, and stays inactive: %w", c.refused, filepath.Base(s.Data), err)
	}
}

// withCurrentData returns the version that a rollback to an earlier one activates: its code with the active data
// if that works, and otherwise the earlier version with the reason. The caller holds changing, and uses or discards both.
func (v *Versions) withCurrentData(earlier *version) (next *version, olderData error) {
	active, from := v.routing.Load().active, earlier.snapshot
	if earlier.hash == NoScript || bytes.Equal(from.Data, active.snapshot.Data) {
		return earlier, nil
	}
	if earlier.code == active.code {
		return earlier, fmt.Errorf("older data is back, and the code is unchanged: version %s differs from %s in its data", earlier.hash, active.hash)
	}
	from.Data = active.snapshot.Data
	err := checkShape(earlier.snapshot.Data, from.Data)
	if err == nil && v.wasDataRolledBack(from.Data) {
		err = errDataRolledBack
	}
	if err == nil {
		_, err = v.testChange(v.config.Settings, &from, v.config.Settings, &earlier.snapshot)
	}
	if err == nil {
		next, err = v.loadRetained(v.config, newRetained(from))
	}
	if err == nil {
		err = new(v.compare(next)).mostFail(next.name())
	}
	if err != nil {
		v.retire(next)
		return earlier, fmt.Errorf("older data is back, because version %s does not work with the newer data: %w", earlier.hash, err)
	}
	return next, nil
}

var errDataRolledBack = errors.New("it was rolled back")

// wasDataRolledBack reports whether data was rolled back by itself, with any code.
func (v *Versions) wasDataRolledBack(data []byte) bool {
	return slices.ContainsFunc(v.bans, func(b *ban) bool {
		return b.Code == "" && v.history.last(func(r *retained) bool { return r.hash == b.Hash && bytes.Equal(r.snapshot.Data, data) }) != nil
	})
}

// checkShape returns an error if new data may be meant for other code than the old data. It names no key, since
// keys may be secrets.
func checkShape(old, data []byte) error {
	before, _ := parseJSON(old)
	after, valid := parseJSON(data)
	if !valid && data != nil {
		return nil // loading it gives the position of the error
	}
	had, _ := before.(map[string]any)
	has, _ := after.(map[string]any)
	for key := range had {
		if _, kept := has[key]; !kept {
			return errors.New("it has lost a top-level key, which the older code may need")
		}
	}
	if !sameTypes(before, after) {
		return errors.New("one of its values has another type than the older code may expect")
	}
	return nil
}

func parseJSON(text []byte) (value any, valid bool) {
	err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\uFEFF")), &value)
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
