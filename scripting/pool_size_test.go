package scripting

import (
	goruntime "runtime"
	"testing"

	"outrider/integration/testkit/faketime"
	"outrider/scripting/support/headroom"
)

func TestAScriptWithLargeTablesGetsFewerRuntimes(t *testing.T) {
	const table = "const table = Array.from({ length: 20000 }, (_, i) => ({ from: '/old/' + i }));"
	// The size of a runtime is measured by the allocations of the whole process, which Go counts in batches.
	for top, want := range map[string]struct{ least, most int }{"": {4, 16}, table: {3, 3}} {
		s := load(t, top+"function route() { return 'one'; }", func(o *Options) { o.MemoryLimit, o.Workers, o.MaxRuntimes = 64<<20, 2, 0 })
		for s.addRuntime() {
		}
		if got := s.pool.count(); got < want.least || got > want.most {
			t.Errorf("%q gets %d runtimes, want %d to %d", top, got, want.least, want.most)
		}
	}
}

func TestTheWatchdogAddsNoRuntimeWhileAScriptLoads(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		// Load measures the memory after each large runtime. At that moment the heap grows, and the watchdog ticks.
		var ballast [][]byte
		defer headroom.SetLimit(headroom.Limit{})
		headroom.SetLimit(headroom.Limit{Total: 1 << 40, Outside: func() int64 {
			ballast = append(ballast, make([]byte, 20<<20))
			goruntime.GC()
			pass(2 * longestTick)
			return 0
		}})
		const large = "const table = Array.from({ length: 8 }, () => new Uint8Array(1e6)); function route() { return 'one'; }"
		s := load(t, large, func(o *Options) { o.MemoryLimit, o.Workers, o.MaxRuntimes = 64<<20, 3, 0 })
		if got := s.pool.count(); got != 3 || len(ballast) < 3 {
			t.Errorf("%d runtimes after %d measurements, want 3 of each", got, len(ballast))
		}
	})
}
