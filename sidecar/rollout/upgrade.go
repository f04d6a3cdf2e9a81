package rollout

import (
	"cmp"
	"regexp"
	"slices"
	"time"
)

// This file converts what earlier releases have stored in state_dir. Keys that they lack and that nothing can
// replace stay empty, and the comments of those fields say what that means.

// earlierState has the keys of a state that only earlier releases write.
type earlierState struct {
	// Refused is the latest ban.
	Refused *ban `json:"refused,omitempty"`
}

// earlierVersion has the keys of a savedVersion that only earlier releases write.
type earlierVersion struct {
	// Saved is the time at which the version replaced the one before it.
	Saved time.Time `json:"saved,omitzero"`
}

// upgrade converts a state that has just been read. It changes nothing in one of this release.
func (s *state) upgrade() {
	if s.Bans == nil && s.Refused != nil {
		s.Bans = bans{s.Refused}
	}
	s.inferReplaced()
	s.addGoodVersion()
	if s.Save == (save{}) {
		inferGenerations(s.snapshots())
	}
	s.Bans.removeUpdateFolders(s.snapshots())
}

// inferReplaced takes a version to have been replaced when the next one was saved.
func (s *state) inferReplaced() {
	for i := 1; i < len(s.Versions); i++ {
		before, next := &s.Versions[i-1], s.Versions[i]
		before.Replaced = cmp.Or(before.Replaced, next.Saved, next.Since)
	}
}

// addGoodVersion completes a file that has the last good version, but not in its history.
func (s *state) addGoodVersion() {
	isGood := func(from *snapshot) bool { return from.hash() == s.Good.hash() }
	if s.Good != nil && !slices.ContainsFunc(s.snapshots(), isGood) {
		s.Versions = append(s.Versions, savedVersion{Hash: s.Good.hash(), Since: s.Good.Kept, State: trusted})
	}
}

func (s *state) snapshots() (all []*snapshot) {
	for _, one := range s.Versions {
		if from := s.snapshotOf(one); from != nil {
			all = append(all, from)
		}
	}
	return all
}

// inferGenerations is for a history without saves. It takes each version for one save.
func inferGenerations(all []*snapshot) {
	for i := 1; i < len(all); i++ {
		before, now := all[i-1], all[i]
		now.Generation = before.Generation
		if saveOf(now).differsInBoth(saveOf(before)) {
			now.Generation++
		}
	}
}

// updateFolder matches the folder of a ConfigMap's update, which earlier releases wrote into bundles.
var updateFolder = regexp.MustCompile(`\.\.[0-9][0-9_.]*/`)

// removeUpdateFolders makes the bans of those releases apply to the bundles of this one.
func (bs bans) removeUpdateFolders(all []*snapshot) {
	for _, from := range all {
		for _, b := range bs {
			if b.Code == from.codeHash() && from.Map != nil {
				b.Code = hashOf(updateFolder.ReplaceAll(from.Code, nil))
			}
		}
	}
}

// addCode completes a ban that lacks the hash of its code, if the files still contain the banned version. So
// unlike upgrade, it has to wait until they are read.
func (bs bans) addCode(inFiles identity, good *snapshot) {
	for _, b := range bs {
		if b.Code == "" && b.applies(inFiles) && (good == nil || good.codeHash() != inFiles.code) {
			b.Code = inFiles.code
		}
	}
}
