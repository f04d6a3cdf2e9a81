// Package procs adapts the number of processors (GOMAXPROCS) to the work.
//
// While a processor is idle, the Go runtime wakes a second thread for each event, which costs
// more than a simple request. A sidecar is mostly idle, so it runs on one processor until it
// needs more.
package procs

import (
	"context"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"outrider/sidecar/internal/alarm"
)

const (
	// One processor is saturated if the process uses busyShare of it during a window. The window is
	// measured at every sampleEvery'th unit of work.
	busyShare   = 0.6
	window      = 25 * time.Millisecond
	sampleEvery = 8

	// The process returns to one processor after calmSeconds in which it has used less than calmShare
	// of one, and nothing has called Raise.
	calmShare   = 0.35
	calmSeconds = 3

	// A process keeps its processors while the collector has to scan largeHeap bytes: a collection is
	// a long computation then, and Raise would have to wait for it.
	largeHeap = 16 << 20
)

// Governor switches between one processor and the default of the Go runtime, which follows the
// limit of a container. A process has one at most. The methods of a nil Governor do nothing.
//
// A switch stops the world and waits for a running garbage collection. So goroutines that deliver
// events or enforce deadlines must not call Raise. RaiseSoon and NoteWork never wait.
type Governor struct {
	system system
	single atomic.Bool   // there is one processor
	wanted atomic.Bool   // Raise was called since Run last looked
	work   atomic.Uint32 // units, counted while there is one processor
	wake   chan struct{} // tells Run that one processor is no longer enough

	mu   sync.Mutex // serialises switches; guards last
	last usage      // at the beginning of the window
}

// system holds the functions that read and change the process; tests replace them.
type system struct {
	useOne, useDefault func()
	cpuTime            func() time.Duration
	scannedHeap        func() uint64
}

// New returns a Governor. The process keeps its processors until Run has seen calm seconds.
func New() *Governor {
	return newGovernor(system{func() { runtime.GOMAXPROCS(1) }, runtime.SetDefaultGOMAXPROCS, CPUTime, scannedHeap})
}

func newGovernor(s system) *Governor { return &Governor{system: s, wake: make(chan struct{}, 1)} }

// Raise gives the process all its processors for some seconds. It is called before a computation
// that may take long, and costs two atomic loads if they are there.
func (g *Governor) Raise() {
	if g.RaiseSoon(); g.HasOne() {
		g.raise()
	}
}

// HasOne reports whether the process has one processor, so that Raise would take time.
func (g *Governor) HasOne() bool { return g != nil && g.single.Load() }

// RaiseSoon is Raise for goroutines that must not wait: Run makes the switch.
func (g *Governor) RaiseSoon() {
	if g == nil {
		return
	}
	if !g.wanted.Load() {
		g.wanted.Store(true)
	}
	if g.single.Load() {
		select {
		case g.wake <- struct{}{}:
		default:
		}
	}
}

func (g *Governor) raise() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.single.Load() {
		return
	}
	g.system.useDefault()
	g.single.Store(false)
}

// NoteWork counts a small unit of work, such as a read, and calls RaiseSoon if one processor is saturated.
func (g *Governor) NoteWork() {
	if g.HasOne() && g.work.Add(1)%sampleEvery == 0 && g.isSaturated() {
		g.RaiseSoon()
	}
}

func (g *Governor) isSaturated() bool {
	if !g.mu.TryLock() {
		return false // a switch is under way
	}
	defer g.mu.Unlock()
	return time.Since(g.last.at) >= window && g.shareSince(&g.last) >= busyShare
}

// Run returns to one processor whenever the process is calm, until ctx is done. It leaves the
// process with all.
func (g *Governor) Run(ctx context.Context) {
	if g == nil {
		return
	}
	defer g.Raise()
	for g.awaitCalm(ctx) {
		if !g.lower() {
			continue
		}
		select {
		case <-g.wake:
			g.raise()
		case <-ctx.Done():
			return
		}
	}
}

// awaitCalm returns true after calmSeconds, and false when ctx is done.
func (g *Governor) awaitCalm(ctx context.Context) bool {
	looking, stop := context.WithCancel(ctx)
	defer stop()
	last, calm := g.usage(), 0
	alarm.Every(looking, time.Second, func() {
		calm++
		if busy := g.shareSince(&last) >= calmShare; g.wanted.Swap(false) || busy {
			calm = 0
		}
		if calm >= calmSeconds && g.system.scannedHeap() < largeHeap {
			stop()
		}
	})
	return ctx.Err() == nil
}

// lower switches to one processor, and reports false if Raise was called meanwhile. It sets single
// before it reads wanted, and Raise does the reverse, so one of them sees the other.
func (g *Governor) lower() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.single.Store(true)
	if g.wanted.Load() {
		g.single.Store(false)
		return false
	}
	g.system.useOne()
	g.last = g.usage()
	return true
}

// usage is the CPU time that the process had used at a time.
type usage struct {
	at  time.Time
	cpu time.Duration
}

func (g *Governor) usage() usage { return usage{time.Now(), g.system.cpuTime()} }

// shareSince returns how many processors were busy on average since last, and updates last.
func (g *Governor) shareSince(last *usage) float64 {
	before, now := *last, g.usage()
	*last = now
	return float64(now.cpu-before.cpu) / float64(now.at.Sub(before.at))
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
