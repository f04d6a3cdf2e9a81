package rollout

import (
	"fmt"
	"strings"

	"outrider/scripting/cases"
	"outrider/sidecar/watch"
)

// A refusal is the last save that did not become active. It is part of the files in state_dir: at a
// start there are no recorded requests, and tests next to the script only warn, so the save would pass.
type refusal struct {
	Of  string `json:"of"` // see fingerprint
	Why string `json:"why"`

	Listed string `json:"listed,omitempty"` // see listedIn; empty in the files of older releases
}

func (r *refusal) Error() string {
	return fmt.Sprintf("this version was refused before the restart, and `outrider reload` checks it again: %s", r.Why)
}

// applies reports whether the refusal was that of a version with these settings.
func (r *refusal) applies(version string, s Settings) bool {
	return r.Of == fingerprint(version, s) && (r.Listed == "" || r.Listed == listedIn(s))
}

// listedIn returns a hash of the names in script.env. The fingerprint has only those that are set.
func listedIn(s Settings) string { return hashOf(fmt.Append(nil, s.ListedEnv)) }

// noteRefusal saves why the version in the files was refused. The caller holds changing.
func (v *Versions) noteRefusal(s Settings, why error) {
	if !isBan(why) && v.options.StateDir != "" && v.inFiles.version != "" && v.inFiles.version != v.routing.Load().active.hash {
		v.refusal = &refusal{fingerprint(v.inFiles.version, s), why.Error(), listedIn(s)}
		v.saveState()
	}
}

// unlessRefused returns the version to start with: first, or the last one that worked and the reason.
func (v *Versions) unlessRefused(first *version, saved *state) (start *version, fault error) {
	if v.refusal == nil || !v.refusal.applies(first.hash, v.config.Settings) {
		return first, nil
	}
	old, _ := v.restore(v.refusal, saved)
	if old == nil {
		return first, nil
	}
	v.retire(first)
	return old, v.refusal
}

// fingerprint identifies a version together with the settings and the tests that judge it. It is
// stored, so its text must not depend on the fields that Settings gains.
func fingerprint(version string, s Settings) string {
	settings := fmt.Sprintln(s.File, s.Imports, s.Backtracking, s.Data, s.Env, s.Tokens, s.Tests, s.Clusters, s.Timeout,
		s.OnError, s.OnErrorImplied, s.DefaultCluster, s.Probation, s.Shadow, s.Record, s.MaxMoved)
	if s.Guard != nil {
		settings += fmt.Sprintln(*s.Guard, s.Secrets)
	}
	parts := [][]byte{fmt.Appendf(nil, "%s{%s}", version, strings.TrimSuffix(settings, "\n"))}
	for _, file := range cases.FindTests(s.File) {
		text, _ := watch.ReadFile(file, cases.MaxTable) // one that cannot be read counts as empty
		parts = append(parts, text)
	}
	return hashOf(parts...)
}
