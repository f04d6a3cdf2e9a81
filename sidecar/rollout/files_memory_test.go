//go:build !race

package rollout

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"

	"outrider/scripting/support/footprint"
	"outrider/sidecar/internal/host/watch"
)

func TestSourcesAreHashedOneAtATime(t *testing.T) {
	file, content := filepath.Join(t.TempDir(), "table.json"), make([]byte, watch.MaxSize)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, want := hashOfSources([]string{file}), hashOf([]byte("sources"), content); got != want {
		t.Errorf("the hash is %s, but stored states have %s", got, want)
	}
	const count = 32
	defer debug.SetGCPercent(debug.SetGCPercent(10))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that the collector's pace does not depend on other processes
	debug.FreeOSMemory()
	before := footprint.Read().Held
	hashOfSources(slices.Repeat([]string{file}, count))
	if grown := footprint.Read().Held - before; grown > count*watch.MaxSize*3/4 {
		t.Errorf("%d files of %d bytes took %d bytes", count, watch.MaxSize, grown)
	}
}
