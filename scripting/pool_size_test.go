package scripting

import "testing"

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
