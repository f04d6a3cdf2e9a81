package procs

import (
	"math"
	"runtime/metrics"
	"syscall"
	"time"
)

// A load describes a period of time.
type load struct {
	share float64 // cores that the process has used, on average
	cores float64 // share and the idle cores together; infinite if those are unknown
	work  float64 // units per second
}

// saturatesOne reports whether the process has used much of what one thread could get. On a machine without
// idle time, that is less than a core.
func (l load) saturatesOne() bool { return l.share >= busyShare*min(1, l.cores) }

// A reading is the state of all counters at a time.
type reading struct {
	usage
	cores coreTimes
	work  uint64
}

func (g *Governor) read() reading { return reading{g.usage(), g.system.coreTimes(), g.work.Load()} }

// loadSince returns the load since last, and updates last.
func (g *Governor) loadSince(last *reading) load {
	before, now := *last, g.read()
	*last = now
	elapsed, share := now.at.Sub(before.at), now.shareSince(before.usage)
	return load{
		share: share,
		cores: share + now.cores.idleSince(before.cores, elapsed),
		work:  float64(now.work-before.work) / elapsed.Seconds(),
	}
}

// usage is the CPU time that the process had used at a time.
type usage struct {
	at  time.Time
	cpu time.Duration
}

func (g *Governor) usage() usage { return usage{time.Now(), g.system.cpuTime()} }

func (u usage) shareSince(before usage) float64 {
	return float64(u.cpu-before.cpu) / float64(u.at.Sub(before.at))
}

// coreTimes are sums over the cores on which the process may run. The zero value means that they are unknown.
type coreTimes struct {
	count       int
	idle, total time.Duration
}

// idleSince returns how many cores were idle on average. Some sandboxes make up their counters, so it returns
// infinity unless these have roughly followed the clock.
func (c coreTimes) idleSince(before coreTimes, elapsed time.Duration) float64 {
	idle, total, expected := c.idle-before.idle, c.total-before.total, time.Duration(c.count)*elapsed
	if idle < 0 || total <= expected/2 || total >= 2*expected {
		return math.Inf(1)
	}
	return float64(idle) / float64(elapsed)
}

// CPUTime returns the CPU time that the process has used.
func CPUTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // cannot fail with these arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func scannedHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
