package rollout

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
	"outrider/sidecar/watch"
)

// A Mode says who wants a change, and thus what may prevent it.
type Mode uint8

// The modes of a change.
const (
	Automatic Mode = iota // a file has changed, or a signal has arrived
	Manual                // an operator asks for the files: no stagger, and code that was rolled back gets another chance
	Forced                // as Manual, and the change is not held back until script and configuration agree
)

// A Candidate is a version that is ready to become active with a configuration.
type Candidate struct {
	versions *Versions
	config   *Configuration
	mode     Mode

	based    *routing      // what was active when it was built
	next     *version      // nil if the active version stays as it is
	took     time.Duration // to build it
	compared comparison
	refused  error // see Refused
}

// PrepareWith builds the version in the files with a configuration, and checks them against each other.
// If that version is refused, the candidate is the active one with this configuration. If that does not
// work either, nothing changes, and Status reports the error. Nor does anything change while the version
// waits for this sidecar's turn, so that files which were saved together stay together; see IsWaiting.
func (v *Versions) PrepareWith(config Configuration, mode Mode) (*Candidate, error) {
	v.changing.Lock()
	defer v.changing.Unlock()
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
	if c.refused = c.accept(v.build(c.config, c.mode)); c.refused == nil {
		c.refused = c.stagger()
	}
	if c.refused == nil && c.mode != Automatic && v.inFiles.code == v.firstCode {
		v.vouchedFor.Store(true)
	}
	if c.refused == nil || IsWaiting(c.refused) {
		return c.refused
	}
	v.noteRefusal(s, c.refused)
	c.refused = v.mentionData(c.refused, s)
	switch {
	case same(s, active.config.Settings):
		return nil
	case v.inFiles.version == active.hash, s.File != active.config.Settings.File:
		return c.refused // the configuration asks for exactly what was refused
	}
	if err := c.accept(v.loadVersion(c.config, active.retained, true)); err != nil {
		return fmt.Errorf("%w\nthe active version %s does not work with the new configuration either: %w", c.refused, active.hash, err)
	}
	return nil
}

// mentionData adds to a refusal that new data stays inactive along with refused code. It may be meant for
// that code only, but it may also revoke a key.
func (v *Versions) mentionData(refused error, s Settings) error {
	active := v.routing.Load().active
	if s.Data == "" || v.inFiles.code == active.snapshot.codeHash() {
		return refused
	}
	if data, err := watch.ReadFile(s.Data, scripting.MaxData); err != nil || bytes.Equal(data, active.snapshot.Data) {
		return refused
	}
	return fmt.Errorf("%w\n%s has changed too, and stays inactive until the script is corrected", refused, filepath.Base(s.Data))
}

// accept makes a loaded version the candidate, if it passes the comparison with the active one.
func (c *Candidate) accept(next *version, err error) error {
	v, active := c.versions, c.based.active
	if c.next, c.compared = nil, (comparison{}); err != nil {
		return err
	}
	if next.hash == active.hash && same(next.config.Settings, active.config.Settings) {
		v.retire(next)
		return nil
	}
	compared := v.compare(next)
	switch {
	case compared.missing != nil && c.mode != Forced:
		err = heldBack(compared.missing)
	case next.hash != active.hash:
		c.compared, err = compared, compared.fault(next.name(), c.config.Settings)
	case compared.mostFail(next.name()) != nil && c.mode != Forced: // only the configuration has changed
		err = heldBack(compared.mostFail(next.name()))
	}
	if err != nil {
		v.retire(next)
		return err
	}
	c.next = next
	return nil
}

// Refused returns why the version in the files is not the candidate; nil if it is.
func (c *Candidate) Refused() error { return c.refused }

// Drop discards the candidate.
func (c *Candidate) Drop() { c.versions.retire(c.next) }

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
	v.shadow.want(c.config)
	v.keepDecisions(c.config.Settings.Record)
	if c.refused != nil && !IsWaiting(c.refused) {
		v.log.WithField("script", active.name()).Errorf("script refused, keeping %s: %v", active.hash, c.refused)
	}
	switch {
	case c.next == nil:
		v.report(c.refused)
		return
	case c.next.hash == active.hash:
		v.renew(c.next)
		v.report(c.refused)
	default:
		v.wasRolledBack, v.refusal = false, nil
		v.install(c.next)
		v.report(nil)
		v.saveState()
	}
	v.log.WithFields(logrus.Fields{"script": c.next.name(), "version": c.next.hash}).
		Infof("script %s active in %d ms%s", c.next.hash, c.took.Milliseconds(), c.details())
}

func (c *Candidate) makeAgain() {
	v := c.versions
	v.retire(c.next)
	if err := c.make(); err != nil {
		next, loadErr := v.loadRetained(c.config, c.based.active.retained)
		c.next, c.refused = next, errors.Join(err, loadErr)
	}
}

// details returns the rest of the log line, in parentheses.
func (c *Candidate) details() string {
	var all []string
	if n := c.next.tests; n == 1 {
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
