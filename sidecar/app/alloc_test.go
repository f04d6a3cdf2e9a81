//go:build integration && !race

// make alloc runs these, because they are slow and need a quiet process.
// The race detector makes a sync.Pool drop items.

package app_test

import (
	"fmt"
	"math"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"testing"
)

// tolerance allows for other work during the measurement, such as log batches and the Date
// header that changes each second.
const tolerance = 0.05

func TestObserversAllocateNothingPerRequest(t *testing.T) {
	for _, row := range observed(t) {
		t.Run(row.name, func(t *testing.T) {
			if per := allocations(t, row.configuration, tolerance); per > tolerance {
				t.Errorf("%.3f allocations for each request", per)
			}
		})
	}
}

func TestTheDefaultScriptAllocatesLittle(t *testing.T) {
	script, err := filepath.Abs("../../scripts/original/default.js")
	if err != nil {
		t.Fatal(err)
	}
	const limit = 6 + 2*tolerance
	if per := allocations(t, withStatus+fmt.Sprintf("script: { file: %q }\n", script), limit); per > limit {
		t.Errorf("%.3f allocations for each request, want 6 at most", per)
	}
}

// allocations returns the allocations of a sidecar per request after warming up. It takes the
// lowest of many short rounds: timers add to the figure, the more the longer a busy machine takes.
// It stops after a round that is within limit.
func allocations(t *testing.T, configuration string, limit float64) float64 {
	t.Helper()
	const (
		warmUp = 6000 // fills each slot of the recent requests and the access log
		n      = 200
	)
	backend := bareBackend(t)
	s := start(t, configuration+fmt.Sprintf("clusters:\n  one: { backends: [%q], check: { type: off } }\n  two: { backends: [%[1]q], check: { type: off } }\n", backend))
	ask := asker(t, s.addr)
	for range warmUp {
		ask()
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
	least := math.Inf(1)
	for range 30 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range n {
			ask()
		}
		runtime.ReadMemStats(&after)
		least = min(least, float64(after.Mallocs-before.Mallocs)/n)
		if least <= limit {
			break
		}
	}
	return least
}
