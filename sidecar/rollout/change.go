package rollout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/watch"
)

// pollEvery is the interval at which a few files are checked without events.
const pollEvery = time.Second

// pollInterval returns the interval for a number of files: about 1,000 files are checked in a
// second. It is a multiple of pollEvery, so that the check shares its wake-up with other jobs.
func pollInterval(files int) time.Duration {
	return pollEvery + (time.Duration(files) * time.Millisecond).Round(pollEvery)
}

// Run activates changed files until ctx is done.
func (v *Versions) Run(ctx context.Context) {
	w, err := v.options.newWatch()
	if err != nil {
		v.log.WithError(err).Warn("file system notifications are unavailable; script changes take a little longer to be noticed")
	}
	defer w.Close()
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { v.shadow.run(ctx) })
	beside.Go(func() { v.checkFoundTests(ctx) })
	p := watch.Debouncer{Poll: pollEvery}
	for w.Wait(ctx, v.judgeNow, p.Next(time.Now())) {
		v.judge()
		p.Poll = v.pollInterval()
		if p.Settled(v.inspect(w), time.Now()) {
			v.activateFiles()
		}
	}
}

func (o *Options) newWatch() (*watch.Watch, error) {
	if o.PollFiles {
		return watch.Polling(), nil
	}
	return watch.New()
}

func (v *Versions) pollInterval() time.Duration {
	v.changing.Lock()
	defer v.changing.Unlock()
	return pollInterval(len(v.files))
}

// inspect compares the files with those of the last build.
func (v *Versions) inspect(w *watch.Watch) watch.Snapshot {
	v.changing.Lock()
	defer v.changing.Unlock()
	w.Follow(v.files)
	now := v.contents.DigestDirs(v.files)
	_, err := os.Stat(v.settings.File)
	return watch.Snapshot{Digest: now, Changed: now != v.seen, Missing: errors.Is(err, fs.ErrNotExist)}
}

// activateFiles activates the version in the files, or logs why it cannot.
func (v *Versions) activateFiles() {
	v.changing.Lock()
	settings := v.settings
	v.changing.Unlock()
	candidate, err := v.prepare(settings, func(s Settings) (*version, error, error) {
		next, err := v.build(s)
		return next, nil, err
	})
	if err != nil {
		active := v.routing.Load().active
		v.log.WithField("script", active.name()).Errorf("script refused, keeping %s: %v", active.hash, err)
		return
	}
	candidate.Activate()
}

// A Candidate is a version that is ready to become active.
type Candidate struct {
	versions *Versions
	build    builder
	settings Settings

	based    *routing      // what was active when it was built
	next     *version      // nil if the files contain the active version
	took     time.Duration // to build it
	compared comparison
	fault    error // why the version in the files is refused, if another one is active instead
}

// A builder builds the version in the files. refused is the reason if it returns another version
// in its place.
type builder func(Settings) (next *version, refused, err error)

// Prepare builds the version in the files with these settings. On an error nothing changes,
// and Status reports it. If the files contain code that was rolled back, the active version
// stays and only gets the new settings.
func (v *Versions) Prepare(s Settings) (*Candidate, error) {
	return v.prepare(s, func(s Settings) (*version, error, error) {
		next, err := v.build(s)
		if banned, ok := errors.AsType[*ban](err); ok {
			next, err = v.loadRetained(s, v.routing.Load().active.retained)
			return next, banned, err
		}
		return next, nil, err
	})
}

// Retry is Prepare for an operator who asks for the files explicitly: code that was rolled
// back gets another chance.
func (v *Versions) Retry(s Settings) (*Candidate, error) {
	return v.prepare(s, func(s Settings) (*version, error, error) {
		from, err := v.read(s)
		if err != nil {
			return nil, nil, err
		}
		next, err := v.buildFrom(s, from)
		return next, nil, err
	})
}

func (v *Versions) prepare(s Settings, build builder) (*Candidate, error) {
	v.changing.Lock()
	defer v.changing.Unlock()
	c := &Candidate{versions: v, build: build, settings: s}
	if err := c.make(); err != nil {
		v.report(err)
		v.noteRefusal(s, err)
		return nil, err
	}
	return c, nil
}

// make builds the version and compares it with the active one. The caller holds changing.
func (c *Candidate) make() (err error) {
	c.versions.options.beforeLongWork()
	began := time.Now()
	c.based = c.versions.routing.Load()
	if c.next, c.fault, err = c.build(c.settings); err != nil {
		return err
	}
	if err := c.compare(); err != nil {
		c.versions.retire(c.next)
		return err
	}
	c.took = time.Since(began)
	return nil
}

// compare repeats the recorded decisions with the candidate.
func (c *Candidate) compare() error {
	v, active := c.versions, c.based.active
	if c.next.hash == active.hash {
		if same(c.next.settings, active.settings) {
			v.retire(c.next)
			c.next = nil
		}
		return nil
	}
	c.compared = v.compare(c.next.script)
	return c.compared.fault(c.next.name(), c.settings)
}

// same reports whether a version behaves the same with both settings. The shadow script and
// the number of recorded decisions do not matter for that.
func same(a, b Settings) bool {
	a.Shadow = b.Shadow
	if a.Record > 0 && b.Record > 0 {
		a.Record = b.Record
	}
	return reflect.DeepEqual(a, b)
}

// Drop discards the candidate.
func (c *Candidate) Drop() { c.versions.retire(c.next) }

// Activate makes the candidate the active version. If another one has become active since it was
// built, it is built again, and the settings apply even if that fails.
func (c *Candidate) Activate() {
	v := c.versions
	v.changing.Lock()
	defer v.changing.Unlock()
	if v.routing.Load() != c.based {
		v.retire(c.next)
		if err := c.make(); err != nil {
			c.next, c.fault = nil, err
		}
	}
	v.settings = c.settings
	v.shadow.want(c.settings)
	v.keepDecisions(c.settings.Record)
	active := v.routing.Load().active
	if c.fault != nil {
		v.log.WithField("script", active.name()).Errorf("script refused, keeping %s: %v", active.hash, c.fault)
	}
	switch {
	case c.next == nil:
		v.report(c.fault)
		return
	case c.next.hash == active.hash:
		v.renew(c.next)
		v.report(c.fault)
	default:
		v.wasRolledBack, v.refusal = false, nil
		v.install(c.next)
		v.report(c.fault)
		v.saveState()
	}
	v.log.WithFields(logrus.Fields{"script": c.next.name(), "version": c.next.hash}).
		Infof("script %s active in %d ms%s", c.next.hash, c.took.Milliseconds(), c.details())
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

// renew replaces the active version by the same one with other settings. Its probation goes
// on.
func (v *Versions) renew(next *version) {
	now := *v.routing.Load()
	next.retained = now.active.retained
	now.active = next
	next.guard = next.isGuard()
	now.fallbacks = slices.Clone(now.fallbacks)
	for i, fallback := range now.fallbacks {
		now.fallbacks[i] = v.withSettings(fallback)
	}
	v.use(&now)
}

// install makes another version the active one. It is on probation, unless it is trusted or
// there is no earlier version to compare it with.
func (v *Versions) install(next *version) {
	to := &routing{active: next, since: time.Now()}
	if known := v.history.reverted(next.hash); known != nil && known != next.retained {
		next.retained = known
	}
	if next.saved.IsZero() {
		next.saved = to.since
	}
	next.retained.since, next.guard = to.since, next.isGuard()
	if next.standing != trusted {
		to.fallbacks = v.loadFallbacks(next.retained)
	}
	if len(v.history) == 0 || to.fallbacks == nil && !next.guard {
		next.standing = trusted
	}
	if next.standing != trusted {
		to.probation = newProbation(next.settings.Probation, to.since, to.reference().calls.baseline())
	}
	v.history = v.history.add(next.retained, append(v.fallbacksFor(next.retained), v.history.good())...)
	v.bans = v.bans.lift(next.snapshot.identity())
	v.use(to)
}

// use makes requests use other versions, and closes those that are no longer used.
func (v *Versions) use(next *routing) { v.discard(v.routing.Swap(next).versions()...) }

// discard closes versions, except those in use.
func (v *Versions) discard(all ...*version) {
	used := v.routing.Load().versions()
	for _, s := range all {
		if !slices.Contains(used, s) {
			v.retire(s)
		}
	}
}

func (v *Versions) retire(all ...*version) {
	for _, old := range all {
		if old != nil {
			v.tasks.Go(old.script.Close)
		}
	}
}

// withSettings returns the version with the current settings, or unchanged if it does not load
// with them.
func (v *Versions) withSettings(old *version) *version {
	if same(old.settings, v.settings) {
		return old
	}
	fresh, err := v.loadRetained(v.settings, old.retained)
	if err != nil {
		v.log.WithFields(logrus.Fields{"script": old.name(), "version": old.hash}).Errorf("the version keeps its old settings: %v", err)
		return old
	}
	return fresh
}
