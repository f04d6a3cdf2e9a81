package rollout

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"outrider/scripting"
)

// A state is the file in state_dir. Fields are only ever added.
type state struct {
	// Good is the last good version.
	Good *snapshot `json:"good"`
	// Refused is the latest ban. Older releases know no others.
	Refused *ban `json:"refused,omitempty"`

	// Active is the name of the active version.
	Active     string   `json:"active,omitempty"`
	RolledBack bool     `json:"rolled_back,omitempty"`
	Refusal    *refusal `json:"refused_save,omitempty"`
	Save       save     `json:"last_save,omitzero"`
	Bans       bans     `json:"bans,omitempty"`
	// Versions is the history.
	Versions []savedVersion `json:"versions,omitempty"`

	// Unlisted has the variables that the active version lacks. It is nil in the files of older releases.
	Unlisted []string `json:"unlisted"`
}

// A savedVersion is a version of the history.
type savedVersion struct {
	Hash  string    `json:"version"`
	Since time.Time `json:"since"`
	// Saved was written by releases that had no Replaced.
	Saved    time.Time         `json:"saved,omitzero"`
	Replaced time.Time         `json:"replaced,omitzero"`
	Window   time.Duration     `json:"window,omitzero"`
	Guard    bool              `json:"guard,omitempty"`
	State    standing          `json:"state"`
	Why      string            `json:"why,omitempty"`
	Outcomes map[string]uint64 `json:"outcomes,omitempty"`
	// Snapshot is absent for the last good version.
	Snapshot *snapshot `json:"snapshot,omitempty"`
	// NeverSet is absent in the files of older releases, whose code may thus have had any variable.
	NeverSet []string `json:"never_set,omitempty"`
}

const stateFile = "script.json"

// readState reads the state; it is empty if there is no file.
func readState(dir string) (state, error) {
	var s state
	if dir == "" {
		return s, nil
	}
	text, err := os.ReadFile(filepath.Join(dir, stateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return state{}, fmt.Errorf("state_dir: cannot read the last good script: %w", err)
	}
	return s, nil
}

// history returns the saved history. A file of an older release contains only the last good
// version.
func (s *state) history() history {
	var all history
	for i, one := range s.Versions {
		from := one.Snapshot
		if from == nil && s.Good != nil && s.Good.hash() == one.Hash {
			from = s.Good
		}
		if from != nil {
			r := newRetained(*from)
			r.since, r.replaced, r.standing, r.why, r.guard = one.Since, s.replaced(i), one.State, one.Why, one.Guard
			r.window, r.neverSet = one.Window, one.NeverSet
			r.calls.set(one.Outcomes)
			all = append(all, r)
		}
	}
	if s.Good != nil && !slices.ContainsFunc(all, func(r *retained) bool { return r.hash == s.Good.hash() }) {
		r := newRetained(*s.Good)
		r.since, r.standing = s.Good.Kept, trusted
		all = append(all, r)
	}
	if s.Save == (save{}) {
		all.inferGenerations()
	}
	return all
}

// replaced returns when a version was replaced; zero if it is the active one. Older releases have only
// the time at which the next one was saved.
func (s *state) replaced(version int) time.Time {
	if version == len(s.Versions)-1 {
		return time.Time{}
	}
	next := s.Versions[version+1]
	return cmp.Or(s.Versions[version].Replaced, next.Saved, next.Since)
}

func (s *state) bans() bans {
	if s.Bans == nil && s.Refused != nil {
		return bans{s.Refused}
	}
	return slices.DeleteFunc(s.Bans, func(b *ban) bool { return b == nil })
}

// progress summarises the calls of an unproven version.
type progress struct{ worked, failed bool }

func (r *retained) progress() progress {
	return progress{r.standing == unproven && r.hasWorked(), r.failedOnProbation()}
}

// saveProgress saves the state if the calls of the active version have changed whether it is a
// fallback after a restart, or if a failed save is due again.
func (v *Versions) saveProgress() {
	if v.routing.Load().active.progress() != v.savedProgress || hasEnded(v.retrySaveAt, time.Now()) {
		v.saveState()
	}
}

// saveState writes the history to state_dir.
func (v *Versions) saveState() {
	if v.options.StateDir == "" {
		return
	}
	now := v.routing.Load()
	s := state{Active: now.active.hash, RolledBack: v.wasRolledBack, Bans: v.bans, Refusal: v.refusal, Save: v.save}
	s.Unlisted = namesOf(now.active.script.Unlisted())
	v.savedProgress = now.active.progress()
	good := v.history.good()
	if good != nil {
		s.Good = new(good.snapshot)
		s.Good.Kept = time.Now()
	}
	if n := len(v.bans); n > 0 {
		s.Refused = v.bans[n-1]
	}
	for _, r := range v.history {
		one := savedVersion{
			Hash: r.hash, Since: r.since, Replaced: r.replaced, Window: r.window, Guard: r.guard,
			State: r.standing, Why: r.why, Outcomes: r.calls.byOutcome(), NeverSet: r.neverSet,
		}
		if r != good {
			one.Snapshot = &r.snapshot
		}
		s.Versions = append(s.Versions, one)
	}
	v.store(&s)
}

// set restores counts by the names of their outcomes.
func (c *callCounts) set(counts map[string]uint64) {
	for i := range c {
		c[i].Store(counts[scripting.Outcome(i).String()])
	}
}
