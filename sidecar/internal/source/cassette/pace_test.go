package cassette

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"outrider/scripting/support/footprint"
	"outrider/scripting/support/headroom"
)

// limitProcess sets a memory limit of so many bytes more than are in use, which the collector does not know of.
func limitProcess(t *testing.T, more int64) (limit int64) {
	t.Helper()
	percent := debug.SetGCPercent(-1)
	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		headroom.SetLimit(headroom.Limit{})
	})
	debug.FreeOSMemory()
	limit = footprint.Read().Held + more
	headroom.SetLimit(headroom.Limit{Total: limit})
	return limit
}

// withPages returns a cassette whose file has 20 pages of 200 kB.
func withPages(t *testing.T) *Cassette {
	t.Helper()
	c := open(t, Options{})
	for i := range 20 {
		record(t, c, get(fmt.Sprint("/", i)), strings.Repeat(" ", 200_000))
	}
	contentOf(t, c)
	return c
}

func TestTheGarbageOfLoadingAndPlayingStaysWithinTheMemoryLimit(t *testing.T) {
	file := withPages(t).File()
	limit := limitProcess(t, 12<<20)
	c := open(t, Options{File: file, Mode: Play})
	for i := range 100 {
		if held := footprint.Read().Held; held > limit {
			t.Fatalf("after %d responses, the limit is exceeded by %d bytes", i, held-limit)
		}
		played(t, c, get("/0"))
	}
}

func TestACassetteThatFillsTheProcessIsRefused(t *testing.T) {
	file := withPages(t).File()
	limitProcess(t, 2<<20)
	if _, err := Open(Options{File: file, Mode: Play}); !strings.Contains(fmt.Sprint(err), "api.har is too large for a memory limit") {
		t.Errorf("got %v", err)
	}
}
