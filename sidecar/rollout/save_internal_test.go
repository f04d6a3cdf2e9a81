package rollout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A stored state may lack the last save.
func TestFirstSaveIsComparedWithTheActiveVersion(t *testing.T) {
	h := history{newRetained(snapshot{Code: []byte("old"), Data: []byte("old"), Generation: 3})}
	for code, want := range map[string]int{"old": 3, "new": 4} {
		if got := (save{}).next(&snapshot{Code: []byte(code), Data: []byte("new")}, h); got.Generation != want {
			t.Errorf("new data with %s code has generation %d, want %d", code, got.Generation, want)
		}
	}
}

func TestStateDirThatCannotBeCreatedIsNamedAsTheCause(t *testing.T) {
	file := filepath.Join(t.TempDir(), "state")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := new(state).write(file); err == nil || !strings.Contains(err.Error(), "mkdir "+file) {
		t.Errorf("the error is %v", err)
	}
}
