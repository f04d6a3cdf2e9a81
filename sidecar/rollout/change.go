package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
)

// A Mode says who wants a change, and thus what may prevent it.
type Mode uint8

// The modes of a change.
const (
	Automatic Mode = iota // a file has changed, or a signal has arrived
	Manual                // an operator asks for the files: no stagger, and code that was rolled back gets another chance
	Forced                // as Manual, and the change is not held back
)

// A Candidate is a version that is ready to become active with a configuration.
type Candidate struct {
	versions *Versions
	config   *Configuration
	mode     Mode

	checked // its version is nil if the active one stays as it is

	based   *routing      // what was active when it was built
	took    time.Duration // to build it
	refused error         // see Refused
}

// PrepareWith builds the version in the files with a configuration, and checks them against each other.
// If that version is refused, the candidate is the active code with this configuration and the new data. If that does not
// work either, nothing changes, and Status reports the error. Nor does anything change while the version
// waits for this sidecar's turn, so that files which were saved together stay together; see IsWaiting.
func (v *Versions) PrepareWith(config Configuration, mode Mode) (*Candidate, error) {
	v.changing.Lock()
	defer v.changing.Unlock()
	if err := cmp.Or(config.Settings.checkSecrets(), v.CheckGuard(config.Settings, mode)); err != nil {
		return nil, err
	}
	v.updateShadow()
	c := &Candidate{versions: v, config: &config, mode: mode}
	if err := c.make(); err != nil {
		v.report(err)
		return nil, err
	}
	return c, nil
}

// Update activates the version in the files with the current configuration. It logs and returns the
// reason if that version is refused.
func (v *Versions) Update(mode Mode) error {
	c, err := v.PrepareWith(v.configuration(), mode)
	if err != nil {
		return err
	}
	c.Activate()
	return c.Refused()
}

// Prepare is PrepareWith for other settings, except that a refused version is an error. If the files
// contain code that was rolled back, the active version stays and only gets the new settings.
func (v *Versions) Prepare(s Settings) (*Candidate, error) { return v.prepareFiles(s, Automatic) }

// Retry is Prepare in the mode Manual.
func (v *Versions) Retry(s Settings) (*Candidate, error) { return v.prepareFiles(s, Manual) }

func (v *Versions) prepareFiles(s Settings, mode Mode) (*Candidate, error) {
	config := v.configuration()
	config.Settings = s
	c, err := v.PrepareWith(config, mode)
	if err != nil || c.refused == nil || isBan(c.refused) {
		return c, err
	}
	c.Drop()
	v.changing.Lock()
	defer v.changing.Unlock()
	v.report(c.refused)
	return nil, c.refused
}

func (v *Versions) configuration() Configuration {
	v.changing.Lock()
	defer v.changing.Unlock()
	return *v.config
}

// make finds the version for the configuration. The caller holds changing.
func (c *Candidate) make() error {
	v, s := c.versions, c.config.Settings
	v.options.beforeLongWork()
	began := time.Now()
	defer func() { c.took = time.Since(began) }()
	c.based = v.routing.Load()
	active := c.based.active
	if v.turn != nil {
		v.turn.awaited = nil
	}
	if c.refused = c.takeFiles(); c.refused == nil {
		c.refused = c.stagger()
	}
	if c.refused == nil && c.mode != Automatic && v.inFiles.code == v.firstCode {
		v.vouchedFor.Store(true)
	}
	if c.refused == nil || IsWaiting(c.refused) {
		return c.refused
	}
	v.noteRefusal(s, c.refused)
	return c.keepCode(active)
}

// takeFiles makes the version in the files the candidate, or returns why it cannot be.
func (c *Candidate) takeFiles() error {
	c.checked = checked{}
	from, err := c.versions.readFiles(c.config.Settings)
	if err != nil {
		return err
	}
	return c.take(from)
}

// keepCode makes the active code the candidate, after the files were refused. It returns an error if the
// configuration cannot become active that way.
func (c *Candidate) keepCode(active *version) error {
	s := c.config.Settings
	if !same(s, active.config.Settings) && (c.versions.inFiles.version == active.hash || s.File != active.config.Settings.File) {
		return c.refused // the configuration asks for exactly what was refused
	}
	if err := c.checkListeners(); err != nil {
		return fmt.Errorf("%w\n%w", c.refused, err)
	}
	if c.takeNewData(); c.version != nil {
		return nil
	}
	if err := c.take(active.snapshot); err != nil {
		return fmt.Errorf("%w\nthe active version %s does not work with the new configuration either: %w", c.refused, active.hash, err)
	}
	return nil
}

// take makes a state of the files the candidate, if it passes the acceptance check.
func (c *Candidate) take(from snapshot) error {
	v, active := c.versions, c.based.active
	if from.hash() == active.hash && same(c.config.Settings, active.config.Settings) {
		return nil
	}
	checked, err := v.check(v.propose(from, c.config, c.mode))
	if err != nil {
		v.retire(checked.version)
		return err
	}
	c.checked = checked
	return nil
}

// Refused returns why the version in the files is not the candidate; nil if it is.
func (c *Candidate) Refused() error { return c.refused }

// Drop discards the candidate.
func (c *Candidate) Drop() { c.versions.retire(c.version) }

// Activate makes the candidate the active version. If another one has become active since it was
// built, it is built again, and the configuration applies even if that fails.
func (c *Candidate) Activate() {
	v := c.versions
	v.changing.Lock()
	defer v.changing.Unlock()
	active := v.routing.Load().active
	if active != c.based.active {
		c.makeAgain()
	}
	v.config = c.config
	if !IsWaiting(c.refused) {
		v.turn = nil
	}
	defer v.updateShadow()
	v.keepDecisions(c.config.Settings.Record)
	if c.refused != nil && !IsWaiting(c.refused) {
		v.log.WithField("script", active.name()).Errorf("script refused, keeping %s: %v", cmp.Or(c.version, active).hash, c.refused)
	}
	switch {
	case c.version == nil:
		v.report(c.refused)
		return
	case c.version.hash == active.hash:
		v.renew(c.version)
		v.report(c.refused)
	default:
		if c.refused == nil {
			v.wasRolledBack, v.refusal = false, nil
		}
		if c.version.code == active.code && c.compared.mostFail(active.name()) != nil {
			c.version.standing = trusted // the data was forced, and a fallback would undo that
		}
		v.install(c.version)
		v.report(c.refused)
		v.saveState()
	}
	v.log.WithFields(logrus.Fields{"script": c.version.name(), "version": c.version.hash}).
		Infof("script %s active in %d ms%s", c.version.hash, c.took.Milliseconds(), c.details())
}

func (c *Candidate) makeAgain() {
	v := c.versions
	v.retire(c.version)
	if err := c.make(); err != nil {
		next, loadErr := v.loadRetained(c.config, c.based.active.retained)
		c.version, c.refused = next, errors.Join(err, loadErr)
	}
}

// details returns the rest of the log line, in parentheses.
func (c *Candidate) details() string {
	var all []string
	if n := c.tests; n == 1 {
		all = append(all, "1 test")
	} else if n > 1 {
		all = append(all, fmt.Sprintf("%d tests", n))
	}
	if c.compared.Compared > 0 {
		all = append(all, c.compared.String())
	}
	if all == nil {
		return ""
	}
	return " (" + strings.Join(all, "; ") + ")"
}
