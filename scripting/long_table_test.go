package scripting

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestUnusualRowAtTheEndOfALongTableIsChecked(t *testing.T) {
	for _, c := range []struct{ last, test, want string }{
		{"{ key: ctx.env.LATE }", "row.key === req.headers.key", "ctx.env.LATE"},
		{"{ key: 'a', method: 'post' }", "row.method === req.method", "write 'POST'"},
		{"{ key: 'a', respond: { status: 401 } }", "row.key", "responds with 401"},
	} {
		s := load(t, "function route(req, ctx) { const rows = ["+strings.Repeat("{ key: 'a', respond: { status: 404 } }, ", 1000)+c.last+"];"+
			"for (const row of rows) if ("+c.test+") return row; return 'one' }")
		if got := strings.Join(s.Warnings(), "\n"); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.last, got, c.want)
		}
	}
}

func TestGarbageOfTheTopLevelDoesNotCountAsItsMemory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	load(t, "for (let i = 0; i < 3000; i++) new ArrayBuffer(50000); function route() { return 'one' }", oneWorker,
		func(o *Options) { o.MemoryLimit = 64 << 20 })
}
