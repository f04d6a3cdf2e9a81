package rollout

import "cmp"

// A save is the last reading of the files. It is part of the files in state_dir.
//
// A reading in which both code and data have changed begins a new generation, since the data may have a new meaning.
// Every version has the generation of its data. Reloads and rollbacks combine code and data that were not in the
// files together only within one generation.
//
// Readings also count while a version waits for its turn, but not while the data file is missing. The configuration
// belongs to no generation, and is never rolled back.
type save struct {
	Code       string `json:"code"` // hash; of the sources if they cannot be bundled
	Data       string `json:"data"` // hash
	Generation int    `json:"generation"`
}

func saveOf(from *snapshot) save {
	return save{cmp.Or(from.unbundled, from.codeHash()), hashOf(from.Data), from.Generation}
}

// next returns the save after another reading. last is zero if there was none.
func (last save) next(read *snapshot, h history) save {
	now := saveOf(read)
	if len(h) == 0 {
		return now
	}
	active := saveOf(&h.active().snapshot)
	if last == (save{}) || last.hasContentOf(active) {
		last = active
	}
	switch {
	case now.hasContentOf(active): // an edit that was undone leaves no trace
		return active
	case now.differsInBoth(last):
		now.Generation = max(last.Generation, h.lastGeneration()) + 1
	default:
		now.Generation = last.Generation
	}
	return now
}

func (last save) hasContentOf(other save) bool {
	return last.Code == other.Code && last.Data == other.Data
}

func (last save) differsInBoth(other save) bool {
	return last.Code != other.Code && last.Data != other.Data
}

// isTied reports whether the data belongs to other code than that of the active version.
func (last save) isTied(active *retained) bool {
	return last.Generation != active.snapshot.Generation && last.Code != active.code
}

func (h history) lastGeneration() (n int) {
	for _, r := range h {
		n = max(n, r.snapshot.Generation)
	}
	return n
}

// latestDataFor returns the version that has the latest data of an earlier version's generation.
func (h history) latestDataFor(earlier *retained) *retained {
	return cmp.Or(h.last(func(r *retained) bool {
		return r.snapshot.Generation == earlier.snapshot.Generation && r.standing != rolledBack
	}), earlier)
}
