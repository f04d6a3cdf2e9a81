package rollout_test

import (
	"path/filepath"
	"testing"
)

func TestMissingTestFileIsReportedWithItsKey(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "route.test.yaml")
	_, err := try(t, always("one"), func(with *setup) { with.settings.Tests = []string{missing} })
	expectError(t, err, "script.tests: open "+missing)
}
