package rollout

import "cmp"

// planStart is the whole policy of a start whose files load. It returns why the stored version should start in their
// place, or nil. Like plan it has no side effects, and asks for a check only if the choice depends on it: the caller
// then sets recheck, and calls it again.
//
// A start is more lenient than a reload on purpose. It is the only way to give a script a new variable, and keeping
// the stored version would also keep the keys that an edit has revoked.
func planStart(s startSituation) (needsCheck bool, against error) {
	switch {
	case s.refusal == nil || s.unchanged:
		return false, s.refusal
	case s.edited || !s.newCode || s.gainedVariable:
		return false, nil
	case s.recheck == nil:
		return true, nil
	case !s.recheck.storedFits: // the configuration is meant for the files
		return false, nil
	}
	return false, cmp.Or(s.recheck.brokenTest, s.recheck.halfRenamedSecret)
}

// A startSituation holds the inputs of planStart.
type startSituation struct {
	// refusal says why a save was refused before the restart. It is nil if none was.
	refusal error
	// unchanged is set if the version, its tests and its settings are all as they were then.
	unchanged bool
	// edited is set unless the files are known to contain the refused version.
	edited bool
	// newCode is set if the code in the files is not that of the stored version.
	newCode bool
	// gainedVariable is set if that code names a variable which has a value now, and had none then.
	gainedVariable bool
	// recheck is nil until the caller has made that check.
	recheck *recheck
}

// A recheck compares a refused version with the stored one, both with the configuration of the start.
type recheck struct {
	// storedFits is set if the stored version loads, and the configuration has all that it needs.
	storedFits bool
	// brokenTest is not nil if the refused version fails a test that the stored one passes.
	brokenTest error
	// halfRenamedSecret is not nil if the refused version and the configuration disagree on a secret's name.
	halfRenamedSecret error
}
