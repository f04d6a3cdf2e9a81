package rollout

import (
	"cmp"
	"errors"
	"fmt"
)

// plan is the whole policy of a reload. It returns what becomes active with a configuration, and why the rest waits. It
// has no side effects. Checks take time, so it may choose what has not been checked yet: the caller then adds the
// result of that check to the situation, and calls it again.
func plan(s situation) outcome {
	if s.configRefused {
		s.mode = min(s.mode, Manual) // the operator has forced the script with another configuration
	}
	if err := firstOf(s.unsetSecrets, s.mode.overrule(s.droppedGuard)); err != nil {
		return outcome{config: err}
	}

	// The first choice is what the user has written. The configuration waits for the same turn.
	o := outcome{script: s.againstFiles()}
	switch {
	case o.script == nil:
		return outcome{take: allFiles}
	case IsWaiting(o.script):
		return o
	}

	// Otherwise the active code stays. The configuration goes ahead, unless it depends on the code in the files.
	if s.newScriptPath || s.newSettings && s.inFiles.version == s.active.version {
		return o
	}
	if o.config = s.mode.overrule(s.newListener); o.config != nil {
		return o
	}

	// So does the data, or a key that was removed from it would keep working.
	if s.data != nil {
		if o.data = s.againstData(o.script); o.data == nil {
			return o.taking(onlyData)
		}
		o.data = fmt.Errorf("%s has changed too, and stays inactive: %w", s.data.name, o.data)
	}
	if err := s.objection(activeVersion); err != nil {
		o.config = fmt.Errorf("the active version %s does not work with the new configuration either: %w", s.active.version, err)
		return o
	}
	return o.taking(activeVersion)
}

// againstFiles returns why the version in the files cannot become active now, or nil.
func (s *situation) againstFiles() error {
	isNew := s.inFiles.version != s.active.version
	if isNew && s.tied && s.otherFiles {
		return errPartOfSave
	}
	if !s.isChecked(allFiles) {
		return nil // a mistake is reported at once, not at this sidecar's turn
	}
	if isNew && !s.wasGood && s.mode == Automatic {
		return cmp.Or(s.objection(allFiles), s.failedAtPeer, s.beforeTurn)
	}
	return s.objection(allFiles)
}

// againstData returns why the active code cannot get the data in the files, or nil. script is why that code stays.
func (s *situation) againstData(script error) error {
	switch {
	case s.tied && isBan(script): // a forced reload would activate the code too
		return fmt.Errorf("%w; correct the code in the files, or restore the earlier code and data, and edit them", errTied)
	case s.tied && s.mode != Forced:
		return &block{errTied, untilScriptIsActive}
	case s.data.reshaped != nil && s.mode != Forced:
		return &block{s.data.reshaped, untilScriptIsActive}
	case s.data.rolledBack && s.mode == Automatic:
		return errDataRolledBack
	}
	return s.objection(onlyData)
}

// objection returns what the check of a choice has found, unless the operator overrules that.
func (s *situation) objection(c choice) error { return s.mode.overrule(s.found[c]) }

func (s *situation) isChecked(c choice) bool {
	_, is := s.found[c]
	return is
}

var (
	errTied           = errors.New("it was saved together with other code, and the active code may misread it")
	errPartOfSave     = errors.New("code and data were saved together, and only the refused configuration names both files; correct what it was refused for")
	errDataRolledBack = errors.New("it was rolled back")
)

// A situation holds the inputs of plan. Each error is nil unless it applies.
type situation struct {
	mode Mode

	active  identity
	inFiles identity // zero if the files contain no version
	data    *newData // nil unless the active code with the data in the files would be a third version
	tied    bool     // that data was saved together with code that is not active; see save.go

	// These compare the configuration with the active one.
	newSettings   bool
	newScriptPath bool
	newListener   error
	droppedGuard  error
	unsetSecrets  error

	configRefused bool // the configuration is the active one, because that in the files was refused
	otherFiles    bool // the refused one names another script or other data

	// These are for script.stagger, and describe the version in the files.
	wasGood      bool
	failedAtPeer error
	beforeTurn   error

	found map[choice]error // by the checks so far; see accept.go
}

// An outcome is the result of plan. Its errors say why a part of the files does not become active.
type outcome struct {
	take choice

	script error
	data   error // nil if script says it all
	config error // the same
}

func (o outcome) taking(c choice) outcome {
	o.take = c
	return o
}

// reasons returns all errors; nil if all files become active.
func (o outcome) reasons() error { return errors.Join(o.script, o.data, o.config) }

// A choice is what becomes active with the configuration.
type choice uint8

const (
	nothing       choice = iota // not even the configuration
	allFiles                    // the version in the files
	onlyData                    // the active code with the data in the files
	activeVersion               // the active code with the active data
)

// A block stops a change although the files are valid. An operator can overrule it.
type block struct {
	why   error
	until string // may be empty
}

const (
	untilFilesAgree     = " until script and configuration agree"
	untilScriptIsActive = " until the script in the files is active"
)

func (b *block) Error() string {
	return fmt.Sprintf("%v (the change is blocked%s; `outrider reload --force` applies it as it is)", b.why, b.until)
}

func (b *block) Unwrap() error { return b.why }

func isBlock(err error) bool {
	_, is := errors.AsType[*block](err)
	return is
}

// firstOf returns the first error that is not nil, with the texts of the later ones, so that the operator sees
// every reason. Unlike with errors.Join, the first one alone decides whether the change can be forced.
func firstOf(reasons ...error) (first error) {
	for _, next := range reasons {
		switch b, isBlocked := errors.AsType[*block](first); {
		case first == nil || next == nil:
			first = cmp.Or(first, next)
		case isBlocked:
			first = &block{withTextOf(b.why, next), b.until}
		default:
			first = withTextOf(first, next)
		}
	}
	return first
}

func withTextOf(err, next error) error { return fmt.Errorf("%w\n%s", err, withoutRemedy(next).Error()) }

// overrule returns nil for a block of a forced change, and otherwise err.
func (m Mode) overrule(err error) error {
	if isBlock(err) && m == Forced {
		return nil
	}
	return err
}

// withoutRemedy removes the advice from a block, for a text that is not in the script's files.
func withoutRemedy(err error) error {
	if b, ok := errors.AsType[*block](err); ok {
		return b.why
	}
	return err
}
