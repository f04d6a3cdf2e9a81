package rollout

import (
	"errors"
	"fmt"
)

// A configuration that has lost its script.file, as a half-written one may, must not open what a guard has kept closed.

var errGuardRemoved = errors.New("script.file is gone, but the last script was a guard; restore it, or write script.guard: false if no access check is needed any more")

// CheckGuard returns an error if settings drop the active guard without saying so. Prepare calls it; so must a caller
// that is about to remove the script.
func (v *Versions) CheckGuard(next Settings, mode Mode) error {
	if next.File != "" || !next.Guard || !v.routing.Load().active.isGuard() {
		return nil
	}
	return mode.overrule(&block{why: errGuardRemoved})
}

// NoteRemoval stores that a reload has removed the script, so that the next start needs none.
func (v *Versions) NoteRemoval() {
	v.changing.Lock()
	defer v.changing.Unlock()
	v.isRemoved = true
	v.noteServed()
}

// StartWithoutScript is CheckGuard and NoteRemoval for the start of a sidecar that has no script.
func StartWithoutScript(stateDir string, s Settings) error {
	saved, err := readState(stateDir) // a damaged state prevents no start
	switch {
	case isTooLarge(err):
		return err
	case !saved.Verdict.Guard:
		return nil
	case s.Guard:
		return fmt.Errorf("according to state_dir, %w", errGuardRemoved)
	}
	saved.Verdict.Guard = false
	if err := saved.write(stateDir); err != nil {
		return fmt.Errorf("state_dir: cannot note that the script is removed: %w", err)
	}
	return nil
}
