package rollout

import (
	"cmp"

	"github.com/sirupsen/logrus"
)

// A proposal is a state of the files that is to become active with a configuration.
type proposal struct {
	from   snapshot
	config *Configuration
	mode   Mode
	bans   bans

	// configRefused is set if config is the active configuration, because the one in the files was refused.
	configRefused bool

	// trial is the log of a draft or a shadow script. It is nil if the version will route requests.
	trial logrus.FieldLogger
}

// propose returns a proposal under the bans in force. The caller holds changing.
func (v *Versions) propose(from snapshot, c *Configuration, mode Mode) proposal {
	return proposal{from: from, config: c, mode: mode, bans: v.bans, configRefused: v.refusedSettings != nil}
}

// checked holds the results of the checks, as far as they were made.
type checked struct {
	// version is nil if it was not loaded.
	version  *version
	compared comparison
	// tests is the number of tests that have passed.
	tests int
}

// check is the acceptance check of a start, a reload, a draft and a shadow script. It changes nothing, and returns
// what speaks against the proposal, or nil. In either case the caller closes the version.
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
	if c.version, err = v.load(p.config, r, options); err != nil {
		return c, err
	}
	if active != nil {
		c.compared = v.compare(c.version)
		if c.version.ambiguous = c.compared.manyAmbiguous(c.version.name()); c.version.ambiguous.summary != "" {
			options.Log.WithField("script", c.version.name()).Warn(c.version.ambiguous.String())
		}
		if p.configRefused { // that configuration may list the variable, or declare the script a guard
			c.compared.missing = cmp.Or(c.compared.missing, c.version.newlyUnlisted(active))
		}
	}
	if c.tests, err = v.test(c.version, options.Log); active != nil {
		err = firstOf(err, c.compared.objection(c.version, active))
	}
	return c, err
}
