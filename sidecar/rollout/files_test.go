package rollout_test

import (
	"os"
	"path/filepath"
	"testing"

	"outrider/sidecar/rollout"
)

func TestMissingTestFileIsReportedWithItsKey(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "route.test.yaml")
	_, err := try(t, always("one"), func(with *setup) { with.settings.Tests = []string{missing} })
	expectError(t, err, "script.tests: open "+missing)
}

func TestOnlyTheFilesOfAScriptCountAsEdited(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]bool{
		"report.xml": false, "unused.js": false,
		"route.js": true, "pick.js": true, "data.json": true, "shadow.js": true, "route.test.yaml": true,
		"pick.ts": true, // it takes the place of pick.js
	} {
		dir := t.TempDir()
		save := func(name, text string) string {
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return path
		}
		save("pick.js", "export default () => 'one';")
		s := open(t, "", func(with *setup) {
			with.settings.File = save("route.js", "export { default } from './pick';")
			with.settings.Data, with.settings.Shadow.File = save("data.json", "{}"), save("shadow.js", always("two"))
		})
		if err := s.Update(rollout.Automatic); err != nil || s.Edited() {
			t.Fatalf("before a change: error %v, edited %v", err, s.Edited())
		}
		save(file, "export default () => 'two';")
		if got := s.Edited(); got != want {
			t.Errorf("after writing %s: edited is %v, want %v", file, got, want)
		}
	}
}
