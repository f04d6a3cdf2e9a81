package rollout

import (
	"fmt"
	"slices"
)

// maxBans limits the number of bans. The oldest are dropped.
const maxBans = 100

// A ban prevents the files from activating a version that was rolled back. It lasts
// until the code changes or an operator reloads the script. It is part of the files in
// state_dir.
type ban struct {
	Hash string `json:"version"`
	Why  string `json:"why"`
	Code string `json:"code,omitempty"` // hash of the banned code; empty: only this version is banned
}

func (b *ban) Error() string {
	return fmt.Sprintf("version %s was rolled back (%s): it stays inactive until its code changes, or until `outrider reload`", b.Hash, b.Why)
}

func (b *ban) applies(to identity) bool {
	if b.Code != "" {
		return b.Code == to.code
	}
	return b.Hash == to.version
}

// bans are the bans in force, the latest last.
type bans []*ban

// find returns the ban on a version, or nil.
func (bs bans) find(of identity) *ban {
	for _, b := range slices.Backward(bs) {
		if b.applies(of) {
			return b
		}
	}
	return nil
}

// add bans the version bad, which is replaced by the version good. If both have the same
// code, then the data or the tests are at fault, and only they are banned.
func (bs bans) add(bad, good *retained) bans {
	b := &ban{Hash: bad.hash, Why: bad.why, Code: bad.snapshot.codeHash()}
	if b.Code == good.snapshot.codeHash() {
		b.Code = ""
	}
	next := append(bs.lift(bad.snapshot.identity()), b)
	return next[max(0, len(next)-maxBans):]
}

// complete adds the code to a ban from a release that did not save it, if the files still
// contain the banned version.
func (bs bans) complete(inFiles identity, good *snapshot) {
	b := bs.find(inFiles)
	if b != nil && b.Code == "" && (good == nil || good.codeHash() != inFiles.code) {
		b.Code = inFiles.code
	}
}

// lift removes the bans on a version.
func (bs bans) lift(of identity) bans {
	return slices.DeleteFunc(slices.Clone(bs), func(b *ban) bool { return b.applies(of) })
}
