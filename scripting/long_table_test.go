package scripting

import (
	goruntime "runtime"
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
	var h heap
	h.init(64 << 20)
	goruntime.GC()
	var before heapGrowth
	before.follow(true, 1)
	table := make([]byte, 2*h.growth)
	if !h.isExceeded(&before, false) {
		t.Fatal("the heap has not grown")
	}
	goruntime.KeepAlive(table)
	if h.isExceeded(&before, true) {
		t.Error("garbage counts")
	}
}

func TestInACrowdOnlyGrowthThatIsFastOrSurvivesCounts(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var h heap
	h.init(64 << 20)
	goruntime.GC()
	var call heapGrowth
	var kept [][]byte
	for range 10 {
		call.follow(true, 2)
		kept = append(kept, make([]byte, h.growth/4))
	}
	if h.isExceeded(&call, false) {
		t.Error("what may be the garbage of others counts")
	}
	fast := call
	kept = append(kept, make([]byte, h.growth))
	if fast.follow(true, 2); !h.isExceeded(&fast, false) {
		t.Error("fast growth does not count")
	}
	if goruntime.GC(); !h.isExceeded(&call, false) {
		t.Error("what has survived a collection does not count")
	}
	goruntime.KeepAlive(kept)
}
