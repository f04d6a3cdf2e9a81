package rollout

import (
	"maps"
	"regexp"
	"slices"
)

// This file completes a file of state_dir that lacks some of today's keys. Those that nothing can
// replace stay empty, and the comments of those fields say what that means.

// earlierState has the keys of a state that are read, but not written.
type earlierState struct {
	// Refused is the latest ban.
	Refused *ban `json:"refused,omitempty"`
	// Refusal is the last save that did not become active, with the names of the variables that had a value then.
	Refusal struct {
		Version, Why string
		Set          []string
	} `json:"refused_save,omitzero"`
}

// upgrade converts a state that has just been read. It changes nothing in one that has all keys.
func (s *state) upgrade() {
	if s.Bans == nil && s.Refused != nil {
		s.Bans = bans{s.Refused}
	}
	s.addGoodVersion()
	if s.Save == (save{}) {
		inferGenerations(s.snapshots())
	}
	s.Bans.removeUpdateFolders(s.snapshots())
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

// updateFolder matches the folder of a ConfigMap's update, which a stored bundle may contain.
var updateFolder = regexp.MustCompile(`\.\.[0-9][0-9_.]*/`)

// removeUpdateFolders makes the ban of such a bundle apply to the same code without the folder.
func (bs bans) removeUpdateFolders(all []*snapshot) {
	for _, from := range all {
		for _, b := range bs {
			if b.Code == from.codeHash() && from.Map != nil {
				b.Code = hashOf(updateFolder.ReplaceAll(from.Code, nil))
			}
		}
	}
}

// completeState adds what upgrade cannot, because it depends on the files and the settings of this start.
func (v *Versions) completeState(saved *state) {
	v.bans.addCode(v.inFiles, saved.Good)
	for _, b := range v.bans {
		b.NoGuard = b.NoGuard || b.isAutomatic() && !v.config.Settings.Guard
	}
	if stored := v.history.active(); stored != nil && saved.Verdict.Inputs == "" {
		saved.Verdict = v.inferVerdict(saved, stored)
	}
}

// inferVerdict takes the settings to be unchanged, except for the names of variables at a refusal: a restart is the
// only way to bring one that the refused code has waited for.
func (v *Versions) inferVerdict(saved *state, stored *retained) verdict {
	settings, refusal := v.config.Settings, saved.Refusal
	isRefused := refusal.Version != "" && refusal.Version == v.inFiles.version
	inferred, now := verdict{Listeners: settings.ListenerNames}, v.fingerprint(settings)
	if isRefused && !slices.Equal(refusal.Set, slices.Sorted(maps.Keys(settings.Env))) {
		return inferred
	}
	inferred.Inputs = inputsOf(settings)
	if isRefused {
		inferred.Blocked, inferred.Why = now, refusal.Why
	}
	if v.inFiles.version == stored.hash || v.content.hasContentOf(saved.Save) && v.inFiles.code == stored.code {
		inferred.Served = now
	}
	return inferred
}

// addCode completes a ban that lacks the hash of its code, if the files still contain the banned version.
func (bs bans) addCode(inFiles identity, good *snapshot) {
	for _, b := range bs {
		if b.Code == "" && b.applies(inFiles) && (good == nil || good.codeHash() != inFiles.code) {
			b.Code = inFiles.code
		}
	}
}
