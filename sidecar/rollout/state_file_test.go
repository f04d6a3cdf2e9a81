package rollout_test

import (
	"os"
	"path/filepath"
	"testing"

	"outrider/sidecar/rollout"
)

// blockStateDir makes every save fail, even for root.
func blockStateDir(d *deployment) {
	dir := filepath.Join(d.dir, "state")
	must(d.t, os.Rename(dir, dir+".away"))
	must(d.t, os.WriteFile(dir, nil, 0o600))
}

func unblockStateDir(d *deployment) {
	dir := filepath.Join(d.dir, "state")
	must(d.t, os.Remove(dir))
	must(d.t, os.Rename(dir+".away", dir))
}

func logs(times int, text string) step {
	return func(d *deployment) {
		if d.log.count(text) != times {
			d.t.Fatalf("want %q %d times in the log:\n%s", text, times, d.log)
		}
	}
}

func TestFailedSaveOfARollbackIsRetried(t *testing.T) {
	t.Parallel()
	story := func(retry step) []step {
		return []step{
			routeWith("return 'one';"), starts(""), routeWith("return 'two';"), reloads(""),
			blockStateDir, listing("", "DEBUG"), reloads(""), rollbackWarns(""), rollsBack(""), rollbackWarns("a restart may undo this rollback"),
			unblockStateDir, retry, rollbackWarns(""), logs(1, "cannot save"), logs(1, "saved again"), starts(""), gets("/", "", "one"),
		}
	}
	play(t, map[string][]step{
		"at a judgement": story(func(d *deployment) {
			d.await("the state is saved", func() bool { d.Judge(); return d.Status().Unsaved == nil })
		}),
		"at the end": story(func(d *deployment) { d.FlushState() }),
	})
}

func TestStartRemovesOnlyUnfinishedCopiesOfTheState(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := []struct {
		name, text string
		stays      bool
	}{
		{".outrider-script-1", "", false},
		{".outrider-2", `{"good":{"na`, false},
		{".outrider-3", "-----BEGIN", true},
		{"script.json.backup", `{"good":null}`, true},
	}
	for _, f := range files {
		must(t, os.WriteFile(filepath.Join(dir, f.name), []byte(f.text), 0o600))
	}
	open(t, always("one"), func(with *setup) { with.options.StateDir = dir })
	for _, f := range files {
		if _, err := os.Stat(filepath.Join(dir, f.name)); (err == nil) != f.stays {
			t.Errorf("%s: %v", f.name, err)
		}
	}
}

func TestRollbackWithoutStateDirSaysThatARestartUndoesIt(t *testing.T) {
	t.Parallel()
	const first = "function route() { return 'one'; }"
	s := open(t, first)
	version := s.Status().Version
	s.write("function route() { return 'two'; }")
	must(t, s.Update(rollout.Automatic))
	must(t, s.Rollback(version))
	expectError(t, s.Status().RollbackWarning, "a restart undoes this rollback")
	s.write(first)
	must(t, s.Update(rollout.Automatic))
	must(t, s.Status().RollbackWarning)
}
