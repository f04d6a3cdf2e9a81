package rollout

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"outrider/scripting/cases"
)

// testsLimit is the maximum duration of a version's tests.
const testsLimit = 30 * time.Second

// test runs the tests of a version that could become active, and returns the number of those that pass. Tests that
// were found next to the script only guard changes. A change that leaves code and tests as they are is blocked only
// by a test that passes without it.
func (v *Versions) test(s Settings, from *snapshot) (int, error) {
	active := v.routing.Load().active
	if active != nil && from.codeHash() == active.code && slices.EqualFunc(from.Tests, active.snapshot.Tests, bytes.Equal) {
		passed, err := v.testChange(s, from, active.config.Settings, &active.snapshot)
		if err != nil {
			return passed, &block{err, " until the tests pass"}
		}
		return passed, nil
	}
	files := s.Tests
	if active != nil {
		files = v.testFiles(s)
	}
	report, err := runTests(context.Background(), files, s, from)
	return len(report.Cases) - report.Failed(), err
}

// testChange returns the number of tests that pass, and an error if one fails that passes with the old
// settings and files.
func (v *Versions) testChange(s Settings, from *snapshot, oldSettings Settings, old *snapshot) (int, error) {
	files := v.testFiles(s)
	report, err := runTests(context.Background(), files, s, from)
	if err != nil {
		if before, _ := runTests(context.Background(), files, oldSettings, old); !breaksTest(before, report) {
			err = nil
		}
	}
	return len(report.Cases) - report.Failed(), err
}

// testFiles returns the files of script.tests, or else those next to the script.
func (v *Versions) testFiles(s Settings) []string {
	if s.Tests != nil {
		return s.Tests
	}
	return v.findTests(s.File)
}

// breaksTest reports whether a test that has passed before does not pass now.
func breaksTest(before, now *cases.Report) bool {
	for i, was := range before.Cases {
		if was.Failures == nil && (i >= len(now.Cases) || now.Cases[i].Failures != nil) {
			return true
		}
	}
	return false
}

// findTests returns the test files next to a script, and logs those that are for another runner.
func (v *Versions) findTests(script string) []string {
	own, foreign := cases.FindOwnTests(script)
	for _, f := range foreign {
		if f.NeedsRunner {
			v.log.Info(f.String())
		} else {
			v.log.Warn(f.String()) // its author may expect it to guard changes
		}
	}
	return own
}

// runTests returns an error unless all tests pass. The report is empty if they cannot run.
func runTests(ctx context.Context, files []string, s Settings, from *snapshot) (*cases.Report, error) {
	if len(files) == 0 || from.hash() == NoScript {
		return new(cases.Report), nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, testsLimit, fmt.Errorf("%s: the tests took longer than %v", files[0], testsLimit))
	defer cancel()
	report, err := cases.Run(ctx, files, from.subject(s))
	if err != nil {
		return new(cases.Report), err
	}
	return report, s.secrets().Masker().Err(report.Err())
}

// checkFoundTests runs the tests next to the script that is active at the start, and warns
// if they fail. They cannot prevent the start.
func (v *Versions) checkFoundTests(ctx context.Context) {
	active := v.routing.Load().active
	if active.config.Settings.Tests != nil {
		return
	}
	files := v.findTests(active.config.Settings.File)
	if _, err := runTests(ctx, files, active.config.Settings, &active.snapshot); err != nil && ctx.Err() == nil {
		v.log.WithField("script", active.name()).
			Warnf("the tests in %s fail; the script runs anyway, but changes of its code are refused until they pass (`script.tests: []` turns them off): %v", files[0], err)
	}
}
