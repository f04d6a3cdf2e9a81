package rollout

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"
)

// A proposal is a state of the files that is to become active with a configuration.
type proposal struct {
	from   snapshot
	config *Configuration
	mode   Mode
	bans   bans

	trial logrus.FieldLogger // the log of a draft or a shadow script; nil if the version will route requests
}

// propose returns a proposal under the bans in force. The caller holds changing.
func (v *Versions) propose(from snapshot, c *Configuration, mode Mode) proposal {
	return proposal{from: from, config: c, mode: mode, bans: v.bans}
}

// checked holds the results of the checks, as far as they were made.
type checked struct {
	version  *version // nil if it was not loaded
	compared comparison
	tests    int // number of tests passed
}

// check is the acceptance check of a start, a reload, a draft and a shadow script. It changes nothing, and returns
// why the proposal must not become active, or nil. In either case the caller closes the version.
func (v *Versions) check(p proposal) (c checked, err error) {
	if banned := p.bans.find(p.from.identity(), p.config); banned != nil && p.mode == Automatic && !v.isMended(banned, &p) {
		return c, banned
	}
	active, r := v.routing.Load().active, newRetained(p.from)
	options := v.routingOptions(p.config, r)
	if p.trial != nil {
		options = v.trialOptions(p.config, r, p.trial)
	}
	options.RejectFailing = v.options.Check || active != nil
	if c.version, err = newVersion(p.config, r, options); err != nil {
		return c, err
	}
	if !v.options.Check { // a CI job has no secrets
		c.version.warnOfUnsetSecrets(options.Log)
	}
	if active != nil {
		c.compared = v.compare(c.version)
	}
	if c.tests, err = v.test(p.config.Settings, &p.from); err == nil && active != nil {
		err = c.compared.objection(c.version, active)
	}
	return c, p.mode.overrule(err)
}

// A hold keeps a change back although the files are valid. An operator can overrule it.
type hold struct {
	why   error
	until string // such as " until the files agree"; may be empty
}

func (h *hold) Error() string {
	return fmt.Sprintf("%v (the change is held back%s; `outrider reload --force` applies it as it is)", h.why, h.until)
}

func (h *hold) Unwrap() error { return h.why }

// withoutRemedy removes the advice from a hold, for a text that is not in the script's files.
func withoutRemedy(err error) error {
	if h, ok := errors.AsType[*hold](err); ok {
		return h.why
	}
	return err
}

const untilFilesAgree = " until script and configuration agree"

// overrule returns nil for a hold on a forced change, and otherwise err.
func (m Mode) overrule(err error) error {
	if _, isHold := errors.AsType[*hold](err); isHold && m == Forced {
		return nil
	}
	return err
}

// CheckGuard returns an error if settings drop the access check of the active ones without saying so, as those of a
// half-written file do. PrepareWith calls it; so must a caller that is about to remove the script.
func (v *Versions) CheckGuard(next Settings, mode Mode) error {
	active, lost := v.routing.Load().active, ""
	switch {
	case next.Guard != nil:
		return nil
	case next.File == "" && active.isGuard():
		lost = "script.file is gone, and the active script is a guard; restore it"
	case active.config.Settings.isDeclaredGuard():
		lost = "the script is no longer declared a guard; write script.guard: true"
	default:
		return nil
	}
	return mode.overrule(&hold{why: fmt.Errorf("%s, or write script.guard: false if no access check is needed any more", lost)})
}

// checkListeners returns an error if the configuration has a listener that the active script was not written for.
func (c *Candidate) checkListeners() error {
	for _, listener := range c.config.Listeners {
		if !slices.Contains(c.versions.config.Listeners, listener) {
			return c.mode.overrule(&hold{fmt.Errorf("the listener %s is new, and the active script may not protect it", listener), " until the script is accepted"})
		}
	}
	return nil
}
