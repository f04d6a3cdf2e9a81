package procs

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/tools/poll"
)

// process is a process on the clock of synctest.
type process struct {
	*Governor
	one      atomic.Bool
	cpu      atomic.Int64
	heap     atomic.Uint64
	switches atomic.Int32
}

// calm returns a process that has come down to one processor.
func calm(t *testing.T) *process {
	t.Helper()
	p := new(process)
	use := func(one bool) func() {
		return func() {
			p.one.Store(one)
			p.switches.Add(1)
		}
	}
	p.Governor = newGovernor(system{use(true), use(false), func() time.Duration { return time.Duration(p.cpu.Load()) }, p.heap.Load})
	go p.Run(t.Context())
	if p.run(2900*time.Millisecond, 0); p.one.Load() {
		t.Fatal("the start has one processor")
	}
	if p.run(200*time.Millisecond, 0); !p.one.Load() {
		t.Fatal("a calm process keeps its processors")
	}
	return p
}

// run does a unit of work each millisecond, which uses a share of a processor.
func (p *process) run(length time.Duration, share float64) {
	for range length / time.Millisecond {
		<-time.After(time.Millisecond)
		p.cpu.Add(int64(share * float64(time.Millisecond)))
		p.NoteWork()
	}
	synctest.Wait()
}

func TestProcessorsFollowTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := calm(t)
		for _, step := range []struct {
			length time.Duration
			share  float64
			one    bool
		}{
			{10 * time.Second, 0.5, true},
			{100 * time.Millisecond, 1, false},
			{10 * time.Second, 0.5, false},
			{2 * time.Second, 0.1, false},
			{2 * time.Second, 0.1, true},
		} {
			if p.run(step.length, step.share); p.one.Load() != step.one {
				t.Fatalf("after %v at %v of a processor: one processor %t", step.length, step.share, !step.one)
			}
		}
		if n := p.switches.Load(); n != 3 {
			t.Errorf("%d switches, want 3", n)
		}
	})
}

func TestSaturationAfterALongSilenceIsNoticedWithin100ms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := calm(t)
		<-time.After(time.Hour)
		if p.run(100*time.Millisecond, 1); p.one.Load() {
			t.Error("it still has one processor")
		}
	})
}

func TestRaiseActsAtOnceAndHoldsWhileItIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := calm(t)
		for range 10 {
			if p.Raise(); p.one.Load() {
				t.Fatal("Raise has returned with one processor")
			}
			p.run(2*time.Second, 0)
		}
		if n := p.switches.Load(); n != 2 {
			t.Errorf("%d switches, want 2", n)
		}
		if p.run(2*time.Second, 0); !p.one.Load() {
			t.Error("it keeps its processors")
		}
	})
}

func TestALargeHeapKeepsTheProcessors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := calm(t)
		p.Raise()
		p.heap.Store(200 << 20)
		if p.run(10*time.Second, 0); p.one.Load() {
			t.Error("a collection of 200 MB would run on one processor")
		}
		p.heap.Store(1 << 20)
		if p.run(2*time.Second, 0); !p.one.Load() {
			t.Error("it keeps its processors")
		}
	})
}

func TestRaiseSoonAndNoteWorkDoNotWaitForASwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := calm(t)
		collected, useDefault := make(chan struct{}), p.system.useDefault
		p.system.useDefault = func() {
			<-collected
			useDefault()
		}
		p.RaiseSoon()
		synctest.Wait()
		p.RaiseSoon()
		p.run(time.Second, 1)
		close(collected)
		if synctest.Wait(); p.one.Load() {
			t.Error("it still has one processor")
		}
	})
}

func TestRaiseJustBeforeTheSwitchPreventsIt(t *testing.T) {
	g := newGovernor(system{useOne: func() { t.Error("switched to one processor") }, cpuTime: CPUTime})
	g.Raise()
	if g.lower() || g.single.Load() {
		t.Error("the governor believes that there is one processor")
	}
}

func TestGovernorSetsAndRestoresGOMAXPROCS(t *testing.T) {
	runtime.SetDefaultGOMAXPROCS()
	all, g := runtime.GOMAXPROCS(0), New()
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { g.Run(ctx) })
	poll.Until(t, "one processor", func() bool { return runtime.GOMAXPROCS(0) == 1 })
	stop()
	running.Wait()
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("%d processors after Run, want %d", got, all)
	}
}
