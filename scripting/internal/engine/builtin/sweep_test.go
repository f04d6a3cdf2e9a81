package builtin

import (
	_ "embed"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/dop251/goja"
	"github.com/dop251/goja/parser"

	"outrider/integration/testkit/control"
	"outrider/integration/testkit/sweep"
	"outrider/scripting/internal/engine/jsvalue"
	"outrider/scripting/internal/engine/rewrite"
)

//go:embed testdata/sweep.js
var sweepJS string

// The test finds the functions by itself, so it also covers those that a newer engine adds. It counts garbage
// too, and a slice that grows allocates several times its final size.
func TestNoBuiltInAllocatesMuchWithoutACheckpoint(t *testing.T) {
	const memory, most = 512 << 10, 3 * 512 << 10
	every := sweep.Size(13, 1) // a prime, so that the sample has all forms of calls
	control.Run(t, func(t testing.TB) {
		m, calls := newMeter(memory), 0
		wasteful := func() goja.ArrayBuffer { return m.JS.NewArrayBuffer(make([]byte, 2*most)) } // only the control visits it
		tree := jsvalue.MustValue(parser.ParseFile(nil, "sweep.js", control.Input(t, "sweep.js", sweepJS), 0))
		rewrite.Script(tree)
		rewrite.Patterns(tree)
		list, _ := goja.AssertFunction(jsvalue.MustValue(m.JS.RunProgram(jsvalue.MustValue(goja.CompileAST(tree, true)))))
		m.JS.ForOf(invoke(list, goja.Undefined(), m.JS.ToValue(memory), m.nodeExports(), m.JS.ToValue(wasteful)), func(v goja.Value) bool {
			row := v.(*goja.Object)
			if calls++; calls%every == 0 && m.measure(row) > most {
				runtime.GC() // Go may have counted earlier allocations late
				if used := m.measure(row); used > most {
					t.Errorf("%s allocates %d times the limit", row.Get("0"), used/memory)
				}
			}
			return true
		})
		if calls < 10_000 {
			t.Errorf("only %d calls", calls)
		}
	}, control.Fault{In: "sweep.js", Old: "{ globalThis, node,", New: "{ planted: { wasteful: arguments[2] },", Report: ".planted.wasteful"})
}

// A meter is a realm that ends a call at a checkpoint, as the watchdog does, if it has allocated too much or
// has evidently got checkpoints in its loop.
type meter struct {
	Realm
	start  uint64 // 0 between calls
	checks int
}

func newMeter(memory uint64) *meter {
	m := new(meter)
	check := func() {
		if m.checks++; m.start > 0 && (m.checks > 100 || allocated()-m.start > memory) {
			panic(goja.Null())
		}
	}
	id := func() string { return "id" }
	m.Init(Host{
		Cache: NewCache(), Clock: time.Now, Random: func() float64 { return 0 }, UUID: id, Seed: id,
		Secret: func([]byte) {}, Warn: func(string, string) {}, Memory: memory, Check: check, Poll: check, Long: func() {},
		Hashed: func(data []byte) []byte { return data }, Emptied: func(string) string { return "" },
		Parameter: func(value, _ string) string { return value },
	})
	return m
}

// measure returns the bytes that a call of sweep.js allocates.
func (m *meter) measure(row *goja.Object) (used uint64) {
	create, _ := goja.AssertFunction(row.Get("1"))
	use, _ := goja.AssertFunction(row.Get("2"))
	operand := invoke(create, goja.Undefined())
	m.start, m.checks = allocated(), 0
	defer func() {
		_ = recover() // the engine panics for some nonsense, which fails a request like an exception
		used, m.start = allocated()-m.start, 0
	}()
	_, _ = use(goja.Undefined(), operand)
	return 0
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
