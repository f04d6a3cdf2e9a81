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
	hasTests := false
	for {
		select {
		case <-v.testNow:
			hasTests = v.warnOfVanishedTests(hasTests)
			v.testActive(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// warnOfVanishedTests reports whether the active version is a guard with tests, and warns if a guard has lost them.
func (v *Versions) warnOfVanishedTests(hadTests bool) bool {
	active := v.reported.Load().routing.active
	if !active.isGuard() {
		return false
	}
	s := active.config.Settings
	hasTests := s.Tests != nil || len(s.allTests()) > 0
	if hadTests && !hasTests && straytest.Warning(s.File, s.Tests) == "" { // the review names a renamed file
		v.log.WithField("script", active.name()).Warn("the tests of the guard have vanished, so its changes become active untested")
	}
	return hasTests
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
		active.noteRevealed(report)
		if err != nil {
			v.noteFailedTests(active, files[0], err)
			return
		}
		active.notePassed(tests, s.ListenerNames, report, v.log)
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
