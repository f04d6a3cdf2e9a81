package scripting

import (
	"fmt"
	goruntime "runtime"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
)

// tenants returns about a megabyte of data as routing tables have it.
func tenants() string {
	var b strings.Builder
	b.WriteString(`{"tenants": {`)
	for i := range 10_000 {
		fmt.Fprintf(&b, `"tenant-%d.example": {"cluster": "one", "weight": %d, "paths": ["/a/%d", "/b"], "beta": false}, `, i, i, i)
	}
	b.WriteString(`"example.com": {"cluster": "two"}}, "blocked": ["192.0.2.1"`)
	for i := range 1000 {
		fmt.Fprintf(&b, `, "198.51.100.%d"`, i)
	}
	b.WriteString(`], "rules": [{"prefix": "/x/", "cluster": "one"}`)
	for i := range 100 {
		fmt.Fprintf(&b, `, {"prefix": "/prefix-%d/", "cluster": "two"}`, i)
	}
	return b.String() + "]}"
}

// The scripts write a variable, so that the engine runs them.
func BenchmarkData(b *testing.B) {
	for name, body := range map[string]string{
		"property": "return ctx.data.tenants[req.host].cluster",
		"includes": "return ctx.data.blocked.includes(req.ip) ? 'one' : 'two'",
		"rules":    "for (const { prefix, cluster } of ctx.data.rules) if (req.path.startsWith(prefix)) return cluster; return 'one'",
		"find":     "return (ctx.data.rules.find((r) => req.path.startsWith(r.prefix)) || { cluster: 'one' }).cluster",
	} {
		b.Run(name, func(b *testing.B) {
			s := load(b, "let calls = 0; function route(req, ctx) { calls++; "+body+" }", withData(tenants()), oneWorker)
			r := get("/other/path")
			b.ReportAllocs()
			started := cpuTime(b)
			for b.Loop() {
				if d := s.Route(r); d.Outcome != OK {
					b.Fatalf("%+v", d)
				}
			}
			b.ReportMetric(float64(cpuTime(b)-started)/float64(b.N), "cpu-ns/op")
		})
	}
}

// BenchmarkDataMemory reports the memory for each byte of data: once for each runtime that has read
// a part of it, and once for all of them.
func BenchmarkDataMemory(b *testing.B) {
	for b.Loop() {
		text := tenants()
		one, five := heapOf(b, 1, text), heapOf(b, 5, text)
		noneOne, noneFive := heapOf(b, 1, "{}"), heapOf(b, 5, "{}")
		perRuntime := ((five - one) - (noneFive - noneOne)) / 4
		b.ReportMetric(perRuntime/float64(len(text)), "B/B/runtime")
		b.ReportMetric((one-noneOne-perRuntime)/float64(len(text)), "B/B/shared")
	}
}

// heapOf returns the memory that a loaded script with some runtimes takes.
func heapOf(b *testing.B, runtimes int, data string) float64 {
	b.Helper()
	before := liveHeap()
	log, _ := test.NewNullLogger()
	o := options(log, newTestClusters())
	o.Workers, o.MaxRuntimes, o.Data = runtimes, runtimes, []byte(data)
	s, err := Load(Source{Code: []byte("let calls = 0; function route(req, ctx) { calls++; return ctx.data.tenants?.[req.host].cluster || 'one' }")}, o)
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	for i := range s.pool.slots {
		rt := s.pool.slots[i].Load()
		rt.ticket.begin()
		rt.call(get("/"), new(pendingCall))
		s.release(rt)
	}
	return liveHeap() - before
}

func liveHeap() float64 {
	goruntime.GC()
	goruntime.GC()
	var m goruntime.MemStats
	goruntime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
