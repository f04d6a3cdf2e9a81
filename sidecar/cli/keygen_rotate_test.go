package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/config"
)

// keyWatcher reads a key file whenever a step is printed.
type keyWatcher struct {
	t     *testing.T
	path  string
	steps [][][]byte
}

func (w *keyWatcher) Write(line []byte) (int, error) {
	keys, err := config.ReadKeys(w.path)
	if info, _ := os.Stat(w.path); err != nil || info.Mode().Perm() != groupKeyMode {
		w.t.Fatalf("after %q: %v, %v", line, info, err)
	}
	w.steps = append(w.steps, keys)
	return len(line), nil
}

func TestSidecarsOneStepOfARotationApartAcceptEachOther(t *testing.T) {
	w := &keyWatcher{t: t, path: filepath.Join(t.TempDir(), "gossip.key")}
	if err := ensureKey(w, w.path, groupKeyMode); err != nil {
		t.Fatal(err)
	}
	if err := rotateKey(t.Context(), w, w.path, 0); err != nil {
		t.Fatal(err)
	}
	accepts := func(keys [][]byte, key []byte) bool {
		return slices.ContainsFunc(keys, func(own []byte) bool { return bytes.Equal(own, key) })
	}
	for i, after := range w.steps[1:] {
		if before := w.steps[i]; !accepts(before, after[0]) || !accepts(after, before[0]) {
			t.Errorf("step %d separates the sidecars", i+1)
		}
	}
	if last := w.steps[len(w.steps)-1]; len(last) != 1 || accepts(last, w.steps[0][0]) {
		t.Errorf("%d keys are left, or the old one", len(last))
	}
	if err := rotateKey(t.Context(), io.Discard, w.path+".missing", 0); err == nil {
		t.Error("a file that does not exist was rotated")
	}
}

func TestARotationCoversTheOldTextOfTheSameFile(t *testing.T) {
	path, old := filepath.Join(t.TempDir(), "gossip.key"), newKey()
	before := "# " + strings.Repeat("a long comment ", 10) + "\n" + old + "\n"
	if err := os.WriteFile(path, []byte(before), keyMode); err != nil {
		t.Fatal(err)
	}
	mounted := path + ".link" // like a mount, it stays with the file, not with its name
	if err := os.Link(path, mounted); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := rotateKey(t.Context(), &out, path, 0); err != nil || strings.Contains(out.String(), "note:") {
		t.Fatalf("%v; printed %q", err, out.String())
	}
	after, err := os.ReadFile(mounted)
	if keys := strings.Fields(string(after)); err != nil || len(keys) != 1 || string(after) != keys[0]+"\n" || keys[0] == old {
		t.Errorf("the file holds %q: %v", after, err)
	}
}
