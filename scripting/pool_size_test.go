package scripting

import "testing"

func TestAScriptWithLargeTablesGetsFewerRuntimes(t *testing.T) {
	for top, want := range map[string]int{"": 16, "const table = Array.from({ length: 20000 }, (_, i) => ({ from: '/old/' + i }));": 3} {
		s := load(t, top+"function route() { return 'one'; }", func(o *Options) { o.MemoryLimit, o.Workers, o.MaxRuntimes = 64<<20, 2, 0 })
		for s.addRuntime() {
		}
		if got := s.pool.count(); got != want {
			t.Errorf("%q gets %d runtimes, want %d", top, got, want)
		}
	}
}
