package rollout

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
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
	if lost := lostKey(old, data); lost != nil {
		err = c.mode.overrule(&hold{lost, " until the script is accepted"})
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
	err := lostKey(earlier.snapshot.Data, from.Data)
	if err == nil && v.wasDataRolledBack(from.Data) {
		err = errDataRolledBack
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

// lostKey returns an error if new data lacks a top-level key of the old data, so that it may be meant for other code.
func lostKey(old, data []byte) error {
	before, after := topLevel(old), topLevel(data)
	if !json.Valid(bytes.TrimPrefix(data, []byte(byteOrderMark))) && data != nil {
		return nil // loading it gives the position of the error
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, kept := after[key]; !kept {
			return errors.New("it has lost a top-level key, which the older code may need") // not named, since keys may be secrets
		}
	}
	return nil
}

const byteOrderMark = "\uFEFF"

// topLevel returns the members of a JSON object; nil for other texts.
func topLevel(data []byte) (members map[string]json.RawMessage) {
	_ = json.Unmarshal(bytes.TrimPrefix(data, []byte(byteOrderMark)), &members)
	return members
}
