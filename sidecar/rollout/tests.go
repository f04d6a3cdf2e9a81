package rollout

import (
	"context"
	"fmt"
	"time"

	"outrider/scripting/cases"
	"outrider/scripting/record"
)

// testsLimit is the maximum duration of a version's tests.
const testsLimit = 30 * time.Second

// test runs the tests of a version that could become active, and returns their number.
// Tests that were found next to the script only guard changes: if the code and the data
// are those of the active version, they are not run.
func (v *Versions) test(s Settings, from *snapshot) (int, error) {
	files := s.Tests
	if files == nil {
		now := v.routing.Load()
		if now.active == nil || now.active.hash == from.hash() {
			return 0, nil
		}
		files = v.findTests(s.File)
	}
	return runTests(context.Background(), files, s, from)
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

func runTests(ctx context.Context, files []string, s Settings, from *snapshot) (int, error) {
	if len(files) == 0 {
		return 0, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, testsLimit, fmt.Errorf("%s: the tests took longer than %v", files[0], testsLimit))
	defer cancel()
	report, err := cases.Run(ctx, files, from.subject(s))
	if err != nil {
		return 0, err
	}
	return len(report.Cases), record.NewMasker(s.Env).Err(report.Err())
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
			Warnf("the tests in %s fail; the script runs anyway, but changes are refused until they pass (`script.tests: []` turns them off): %v", files[0], err)
	}
}
