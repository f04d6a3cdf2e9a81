package rollout

import (
	"bytes"
	"fmt"
	"slices"
)

// A dataFile is the file of script.data as it was last read. It is zero if there is none.
type dataFile struct {
	name string
	// content is nil if the file cannot be read.
	content []byte
}

// newData describes data in the files that the active code could get.
type newData struct {
	name string
	// reshaped says how the data's shape differs from that of the old data. It is nil if it does not.
	reshaped   error
	rolledBack bool
}

// newData returns situation.data. The caller holds changing.
func (v *Versions) newData(active *version) *newData {
	old, data := active.snapshot.Data, v.data.content
	if data == nil || active.hash == NoScript || bytes.Equal(data, old) || new(v.withDataInFiles(active)).hash() == v.inFiles.version {
		return nil
	}
	return &newData{v.data.name, checkShape(old, data, active.script.PropertyNames()), v.wasDataRolledBack(data)}
}

// withDataInFiles returns the active code with the data in the files. The caller holds changing.
func (v *Versions) withDataInFiles(active *version) snapshot {
	from := active.snapshot
	from.Data, from.Generation = v.data.content, v.save.Generation
	return from
}

// staleData returns a warning if a version has other data than the files, else nil. The caller holds changing.
func (v *Versions) staleData(s *version) error {
	if v.data.name == "" || s.snapshot.Data == nil || bytes.Equal(s.snapshot.Data, v.data.content) {
		return nil
	}
	return fmt.Errorf("the current %s is not active, so keys that were removed from it still work", v.data.name)
}

// withLatestData returns the version that a rollback to an earlier one activates: its code with the latest data of its
// generation if that works, and otherwise the earlier version. olderData says why that lacks the active data; nil if
// it has it. The caller holds changing, and uses or discards both versions.
func (v *Versions) withLatestData(earlier *version) (next *version, olderData error) {
	active := v.routing.Load().active
	switch {
	case earlier.hash == NoScript || bytes.Equal(earlier.snapshot.Data, active.snapshot.Data):
		return earlier, nil
	case earlier.code == active.code:
		return earlier, fmt.Errorf("older data is back, and the code is unchanged: version %s differs from %s in its data", earlier.hash, active.hash)
	}
	next, err := v.withData(earlier, v.history.latestDataFor(earlier.retained).snapshot.Data)
	switch {
	case err != nil:
		return earlier, fmt.Errorf("older data is back, because version %s does not work with the newer data: %w", earlier.hash, err)
	case !bytes.Equal(next.snapshot.Data, active.snapshot.Data):
		return next, fmt.Errorf("older data is back, because the data of version %s was saved together with other code than that of %s", active.hash, next.hash)
	}
	return next, nil
}

// withData returns the code of an earlier version with some data, or the reason why they do not work together.
func (v *Versions) withData(earlier *version, data []byte) (*version, error) {
	from := earlier.snapshot
	if bytes.Equal(from.Data, data) {
		return earlier, nil
	}
	if err := checkShape(from.Data, data, earlier.script.PropertyNames()); err != nil {
		return nil, err
	}
	if v.wasDataRolledBack(data) {
		return nil, errDataRolledBack
	}
	from.Data = data
	if err := v.testChange(&from, &earlier.snapshot); err != nil {
		return nil, err
	}
	next, err := v.loadRetained(v.config, newRetained(from))
	if err != nil {
		return nil, err
	}
	if err := new(v.compare(next)).mostFail(next.name()); err != nil {
		v.retire(next)
		return nil, err
	}
	return next, nil
}

// wasDataRolledBack reports whether data was rolled back by itself, with any code.
func (v *Versions) wasDataRolledBack(data []byte) bool {
	return slices.ContainsFunc(v.bans, func(b *ban) bool {
		return b.Code == "" && v.history.last(func(r *retained) bool { return r.hash == b.Hash && bytes.Equal(r.snapshot.Data, data) }) != nil
	})
}
