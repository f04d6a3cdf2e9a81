package scripting

import (
	"errors"
	goruntime "runtime"
	"time"

	"outrider/scripting/internal/engine/thread"
)

// The timeout applies to the CPU time of a call, so a busy machine makes calls slow, but does not fail them. Reading
// that time costs more than most calls do. So only a call that turns out to be slow is measured: it stays on its
// thread, whose clock the watchdog reads.
//
// A script that really hangs would then occupy all runtimes and processors. So for some time after a call has hung,
// calls and their wait for a runtime are limited by the wall clock too.
const (
	hangTime    = 3 * time.Second // for which those limits apply
	hangStretch = 3               // times the timeout, for which a call may then run

	// A call that passes no checkpoint for this long is stuck. Anything shorter may be a stall of its thread.
	longestStall = 10 * time.Second
	// An interrupted call has this much longer to end, before its runtime is abandoned.
	stuckGrace = 1500 * time.Millisecond

	// CPU time without checkpoints is spent in a slow built-in function, or in helping the garbage collector, which
	// spins while it waits for a stalled thread. A call that takes this much of its timeout in that way runs again.
	gapPercent = 150
)

// The reasons for which the watchdog interrupts a call, besides errMemory.
var (
	errDeadline = errors.New("deadline")
	errInGap    = errors.New("deadline, perhaps because of the garbage collector")
)

// LongestCall returns how long a call can go without progress before it is interrupted. Time in which the whole
// process is paused does not count.
func (s *Script) LongestCall() time.Duration { return s.longestSilence(s.hangs()) }

func (s *Script) longestSilence(hangs bool) time.Duration {
	if hangs {
		return hangStretch * s.options.Timeout
	}
	return max(hangStretch*s.options.Timeout, longestStall)
}

// hangs reports whether a call has lately used up its timeout, or is stuck, while requests depend on the script.
func (s *Script) hangs() bool {
	until := s.hangsUntil.Load()
	return until != 0 && !s.options.Patient && (int64(s.clock()) < until || s.stuckNow.Load() > 0)
}

func (s *Script) noteHang() { s.hangsUntil.Store(int64(s.clock() + hangTime)) }

// startMeasuring keeps the current call on its thread, until stopMeasuring. Only the call's goroutine may call these.
func (rt *runtime) startMeasuring() {
	if rt.thread.Load() == 0 {
		goruntime.LockOSThread()
		rt.thread.Store(int64(thread.Current()))
	}
}

func (rt *runtime) stopMeasuring() {
	if rt.thread.Load() != 0 {
		rt.thread.Store(0)
		goruntime.UnlockOSThread()
	}
}

// threadTime starts to measure the current call, and returns the CPU time of its thread.
func (rt *runtime) threadTime() time.Duration {
	rt.startMeasuring()
	used, _ := rt.script.options.cpuTime(thread.ID(rt.thread.Load()))
	return used
}

// A progress is what the ticks of the watchdog have seen of one call.
type progress struct {
	measured bool
	cpuTime  time.Duration // of the call's thread at the last tick

	executed time.Duration // CPU time since the call is measured
	computed time.Duration // the part of it in which the call has passed checkpoints
	silent   time.Duration // since its last checkpoint; counted in ticks, which leaves out pauses of the process
}

// follow adds a tick to the progress of a call, and reports whether the call has run since the last one.
func (s *Script) follow(rt *runtime, p *progress) bool {
	var ran time.Duration
	if id := thread.ID(rt.thread.Load()); id != 0 {
		now, isOwn := s.options.cpuTime(id)
		if p.measured {
			ran = now - p.cpuTime
		}
		if !isOwn {
			ran /= time.Duration(max(s.watchdog.calls, 1))
		}
		p.measured, p.cpuTime = true, now
	}
	p.executed += ran
	advanced := !rt.probed.Swap(true) || rt.backtracking.Load()
	if advanced {
		p.computed, p.silent = p.computed+min(ran, longGap), 0 // a tick that is late may hide a gap
	} else {
		p.silent += s.watchdog.tick
	}
	return advanced || ran > 0
}

// exceededDeadline returns the reason to interrupt a call that began so long ago; nil if it may go on. The top level
// has no request that waits for it, and cannot run again. The leader always gets its whole timeout, and so shows
// whether the script still hangs.
func (s *Script) exceededDeadline(last *observation, age time.Duration) error {
	p, isTopLevel := &last.progress, isBuild(last.state)
	timeout, hangs := s.watchdog.timeout, !isTopLevel && s.hangs()
	isOvertaken := p.executed >= slice && s.watchdog.leader.Load() != last.rt
	switch {
	case p.computed >= timeout:
		if !isTopLevel {
			s.noteHang()
		}
		return errDeadline
	case p.silent >= s.longestSilence(hangs), hangs && isOvertaken && age >= hangStretch*timeout:
		return errDeadline
	case p.executed >= timeout*gapPercent/100 && !isTopLevel:
		return errInGap
	}
	return nil
}

// deservesAnotherRun reports whether the call on rt may have been interrupted through no fault of its own. That
// is believed once, so it sets repeated.
func (rt *runtime) deservesAnotherRun(repeated *bool) bool {
	if !rt.inGap.Load() {
		return false
	}
	if *repeated || rt.script.hangs() {
		rt.script.noteHang()
		return false
	}
	*repeated = true
	return true
}
