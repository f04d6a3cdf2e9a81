package scripting

import (
	"errors"
	goruntime "runtime"
	"runtime/metrics"
	"sync/atomic"
)

// A heap limits the memory that scripts use. A script can extend a string by + again
// and again, which no limit of a built-in function sees; within a second it could use all memory, and Go ends
// a process that gets none. So the watchdog reads the size of the heap while a call
// runs, and interrupts a call during which it has grown out of proportion. Another call
// may have caused the growth, but calls that end before the next tick, as nearly all
// do, are never affected.
//
// Values that a script keeps in variables grow over many calls, and no single call is
// to blame. For these, the watchdog compares the live heap after garbage collections:
// when that has grown as much, the runtimes are replaced. If they were not the cause,
// this costs little, and the new size becomes the baseline.
type heap struct {
	growth   uint64        // bytes by which the heap may grow during a call, or the live heap over many
	baseline atomic.Uint64 // live bytes to compare with
}

const (
	maxHeapGrowth = 128 << 20
	heapInUse     = "/memory/classes/heap/objects:bytes" // live objects, and dead ones not yet swept
	heapLive      = "/gc/heap/live:bytes"                // objects that survived the last garbage collection
	heapAllocated = "/gc/heap/allocs:bytes"              // all objects so far
	memoryShare   = 4                                    // a call may use 1/memoryShare of the process's memory limit
)

const memoryAllowed = "the limit is 128 MiB, or a quarter of the sidecar's memory limit"

var errMemory = errors.New("the call uses too much memory: " + memoryAllowed)

func (h *heap) init(limit int64) { h.growth = min(maxHeapGrowth, uint64(limit)/memoryShare) }

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// A heapGrowth follows the heap during one call. What the heap gains while the call waits for a processor is not
// that call's.
type heapGrowth struct {
	initial, latest uint64 // bytes in use at the first tick and the last one
	foreign         uint64 // the part of latest that has come while the call did not run
	step            uint64 // what the last tick has added
	live            uint64 // bytes at the first tick
	shared          bool   // other calls have run beside it
}

// follow adds a tick, before which the call has run or not, among so many calls.
func (g *heapGrowth) follow(hasRun bool, calls int) {
	now := readMetric(heapInUse)
	g.step, g.shared = now-min(now, g.latest), g.shared || calls > 1
	switch {
	case g.initial == 0:
		g.initial, g.live = now, readMetric(heapLive)
	case now < g.latest:
		g.foreign -= min(g.foreign, g.latest-now)
	case !hasRun:
		g.foreign += now - g.latest
	}
	g.latest = now
}

// isExceeded reports whether a call has used too much memory. For top-level code it collects the garbage first:
// building a table makes much of that, and whether a script loads must not depend on when the collector runs.
//
// In a crowd, the garbage of all calls adds up. So growth counts there only if it has survived a collection, or if it
// is too fast to wait for one.
func (h *heap) isExceeded(g *heapGrowth, isTopLevel bool) bool {
	most := g.initial + g.foreign + h.growth
	if isTopLevel && readMetric(heapInUse) > most {
		goruntime.GC()
	}
	return readMetric(heapInUse) > most && (!g.shared || g.step >= h.growth/2 || readMetric(heapLive) > g.live+h.growth)
}

// hasLiveHeapGrown reports whether the live heap has outgrown the baseline, which follows it downwards. Any
// goroutine may call it.
func (h *heap) hasLiveHeapGrown() bool {
	live, baseline := readMetric(heapLive), h.baseline.Load()
	if baseline == 0 || live < baseline {
		h.baseline.CompareAndSwap(baseline, live)
		return false
	}
	return live > baseline+h.growth
}
