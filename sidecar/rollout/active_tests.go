package rollout

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"outrider/sidecar/internal/straytest"
	"outrider/sidecar/watch"
)

// watchTests keeps Status.FailedTests up to date, until ctx is done. A version can be active although it fails its
// tests: after a start, a forced reload, a rollback, or an edit of the tests.
func (v *Versions) watchTests(ctx context.Context) {
	var last guardTests
	for {
		select {
		case <-v.testNow:
			last = v.warnOfMissingTests(last)
			v.testActive(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// guardTests describes the tests of one version, if that is a guard.
type guardTests struct {
	version  string
	hasTests bool
	warning  string // warning names test files that do not run. It is empty if there are none.
}

// warnOfMissingTests warns of test files that seem to be meant for an active guard without tests, unless that was
// the last warning. It also warns when the tests of a guard have vanished.
func (v *Versions) warnOfMissingTests(last guardTests) guardTests {
	active := v.reported.Load().routing.active
	now := guardTests{version: active.hash}
	if s := active.config.Settings; active.isGuard() {
		now.warning, now.hasTests = straytest.Warning(s.File, s.Tests), s.Tests != nil || len(s.allTests()) > 0
	}
	switch log := v.log.WithField("script", active.name()); {
	case now.warning != "" && now != last:
		log.Warn(now.warning)
	case last.hasTests && !now.hasTests && active.isGuard():
		log.Warn("the tests of the guard have vanished, so its changes become active untested")
	}
	return now
}

// testActive runs the tests in the files with the active version, unless it has passed them.
func (v *Versions) testActive(ctx context.Context) {
	now := v.reported.Load()
	if now.waiting != nil { // the tests are meant for the version that waits
		return
	}
	active := now.routing.active
	s := active.config.Settings
	s.ListenerNames = now.listeners
	if tests := digestTests(s); tests != active.passedTests {
		files := v.testFiles(s)
		report, err := runTests(ctx, files, s, &active.snapshot)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			v.noteFailedTests(active, files[0], err)
			return
		}
		active.notePassed(tests, report, v.log)
	}
	v.failedTests.Store(nil)
}

func (v *Versions) noteFailedTests(active *version, file string, err error) {
	if before := v.failedTests.Load(); before != nil {
		v.failedTests.Store(&Problem{Since: before.Since, Err: err})
		return
	}
	v.failedTests.Store(&Problem{Since: time.Now(), Err: err})
	v.log.WithField("script", active.name()).
		Warnf("the tests in %s fail; the script runs anyway, but changes of its code are refused until they pass (`script.tests: []` turns them off): %v", file, err)
}

// digestTests returns a hash of the test files, and of the listeners that they may name.
func digestTests(s Settings) watch.Digest {
	return sha256.Sum256(fmt.Append(nil, watch.DigestFiles(s.allTests()), s.ListenerNames))
}
