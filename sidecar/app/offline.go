package app

import (
	"context"

	"github.com/sirupsen/logrus"

	"outrider/scripting/cases"
	"outrider/sidecar/app/internal/routing"
	"outrider/sidecar/config"
	"outrider/sidecar/rollout"
)

// CheckScript reports whether the script of a configuration loads and returns only clusters
// that exist. The caller closes the result.
func CheckScript(c *config.Config, log logrus.FieldLogger) (routing.CheckedScript, error) {
	return routing.CheckScript(c, log)
}

// ScriptWarnings returns the likely mistakes in the script of a configuration, as far as they are known without its
// tests. An unset variable is none.
func ScriptWarnings(c *config.Config) []string { return routing.ScriptWarnings(c) }

// Subject returns the script of a configuration for tests, with the clusters, the timeout and
// the error policy of production.
func Subject(c *config.Config) (cases.Subject, error) {
	return rollout.Subject(routing.ScriptSettings(c))
}

// TestScript runs the tests that script.tests names, or else those next to the script. Without
// any the report is empty.
func TestScript(ctx context.Context, c *config.Config) (*cases.Report, error) {
	files := c.Script.Tests
	var skipped []cases.ForeignTest
	if files == nil && c.Script.File != "" {
		files, skipped = cases.FindOwnTests(c.Script.File)
	}
	if len(files) == 0 {
		return &cases.Report{Skipped: skipped}, nil
	}
	s, err := Subject(c)
	if err != nil {
		return nil, err
	}
	report, err := cases.Run(ctx, files, s)
	if err != nil {
		return nil, err
	}
	report.Skipped = skipped
	return report, nil
}
