package rollout

import (
	"errors"
	"sync/atomic"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
)

// A version is one state of the script's files, loaded with one configuration and ready to route.
type version struct {
	*retained // its entry in the history

	script *scripting.Script
	config *Configuration
	mask   func(string) string
	tests  int // number of tests passed

	soughtMissing *missingClusters // that its calls have looked for

	quarantined   atomic.Bool // not called, because too many calls did not end
	irreplaceable atomic.Bool // it has failed, but the version before it does not work with config
}

func (s *version) name() string { return s.snapshot.Name }

func (s *version) isGuard() bool { return s.script.Access().Guard != "" }

func (s *version) route(r scripting.Request) scripting.Decision {
	if s.quarantined.Load() {
		return s.fail(scripting.Busy, ErrQuarantined)
	}
	return s.script.Route(r)
}

func (s *version) decided(d scripting.Decision) Decision {
	return Decision{Decision: d, Version: s.hash, by: s}
}

// ErrQuarantined is the error of decisions by a version that is no longer called.
var ErrQuarantined = errors.New("the script is disabled: too many of its calls are stuck")

// fail returns the decision for a call that failed outside the script, according to on_error.
func (s *version) fail(o scripting.Outcome, err error) scripting.Decision {
	return scripting.Decision{Cluster: s.script.OnError(), Outcome: o, Err: err}
}

// build creates a version from the files and runs its tests. The caller holds changing, and closes the
// version with retire.
func (v *Versions) build(c *Configuration, mode Mode) (*version, error) {
	v.inFiles = identity{}
	from, err := v.files.read(c.Settings)
	if err != nil {
		return nil, err
	}
	v.inFiles = from.identity()
	if banned := v.bans.find(v.inFiles, c); banned != nil && mode == Automatic {
		return nil, banned
	}
	next, err := v.loadVersion(c, newRetained(from), v.options.Check || v.routing.Load().active != nil)
	if err != nil {
		return nil, err
	}
	if next.tests, err = v.test(c.Settings, &from); err != nil {
		v.retire(next)
		return nil, err
	}
	return next, nil
}

// loadRetained loads a version of the history.
func (v *Versions) loadRetained(c *Configuration, r *retained) (*version, error) {
	return v.loadVersion(c, r, false)
}

func (v *Versions) loadVersion(c *Configuration, r *retained, rejectFailing bool) (*version, error) {
	options := c.scripting(&r.snapshot, &v.options)
	options.RejectFailing = rejectFailing
	if c.Settings.Record > 0 {
		secrets := record.SecretsOf(c.Settings.Env)
		options.OnCall = func(n *scripting.Inputs, d scripting.Decision) { v.note(r.hash, secrets, n, d) }
	}
	return newVersion(c, r, options)
}

func newVersion(c *Configuration, r *retained, options scripting.Options) (*version, error) {
	sought := &missingClusters{Clusters: c.Clusters}
	options.Clusters, options.Configured = sought, c.Clusters
	if c.Settings.Clusters != nil {
		options.Configured = cases.NewSimulatedClusters(c.Settings.Clusters)
	}
	script, err := scripting.Load(r.snapshot.source(), options)
	if err != nil {
		return nil, err
	}
	return &version{retained: r, script: script, config: c, mask: record.MaskText(c.Settings.Env), soughtMissing: sought}, nil
}
