package scripting

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"outrider/scripting/internal/srcfile"
)

const (
	longestTick = 5 * time.Millisecond
	stuckGrace  = 60 * time.Millisecond // from interrupting a call to abandoning its runtime
	idleTicks   = 20                    // ticks without a call after which the watchdog stops
	idleSpare   = 10 * time.Second      // after which an unused spare is dropped
)

// A watchdog interrupts calls of one script that exceed the timeout. It is one
// goroutine that inspects all runtimes at each tick. It starts with a call and stops
// after a while without calls, so an unused script costs nothing. For a call, the
// watchdog costs one atomic load, neither a clock reading nor a timer, which would take
// half as long as a short script.
type watchdog struct {
	timeout time.Duration
	strict  bool // the timeout is not extended on a busy machine
	tick    time.Duration

	processTime func() time.Duration
	longCalls   int // number of calls that had used half of the timeout, at the last tick

	active    atomic.Bool
	heap      heap
	observed  []observation // by slot; observed and recycling belong to the goroutine that set active
	recycling []*runtime    // runtimes to replace
}

// An observation records the state of the runtime in a slot, and since when it has been
// so.
type observation struct {
	rt    *runtime
	state uint64
	since time.Time
	heap  uint64 // bytes in use at that time

	processTime time.Duration // at that time
}

var errDeadline = errors.New("deadline")

func (w *watchdog) init(o Options, slots int, strict bool) {
	w.timeout, w.strict, w.processTime = o.Timeout, strict, o.processTime
	w.heap.init()
	w.tick = min(max(o.Timeout/20, time.Millisecond), longestTick)
	w.observed = make([]observation, slots)
}

// watch starts the watchdog if it is not running. It is called after the call has
// begun.
func (s *Script) watch() {
	if !s.watchdog.active.Load() && s.watchdog.active.CompareAndSwap(false, true) {
		s.taskGroup.add()
		go s.runWatchdog()
	}
}

func (s *Script) runWatchdog() {
	defer s.taskGroup.done()
	ticker := time.NewTicker(s.watchdog.tick)
	defer ticker.Stop()
	for quiet := 0; ; quiet++ {
		<-ticker.C // the ticker's own time may be late, which would make calls look older than they are
		busy, called := s.checkRuntimes(time.Now())
		if busy || called {
			quiet = 0
		}
		if !busy && (quiet >= idleTicks || s.closed.Load()) && s.stopIfIdle() {
			return
		}
	}
}

// stopIfIdle marks the watchdog as stopped, so that the next call starts it again. It
// returns false, and the watchdog continues, if a call has begun in the meantime: that
// call may have seen the watchdog running.
func (s *Script) stopIfIdle() bool {
	s.dropSpares(func(observation) bool { return true })
	s.watchdog.active.Store(false)
	for i := range s.pool.slots {
		if rt := s.pool.slots[i].Load(); rt != nil && phaseOf(rt.ticket.state.Load()) != idle {
			return !s.watchdog.active.CompareAndSwap(false, true)
		}
	}
	return true
}

// checkRuntimes performs one tick. It reports whether a call is running, and whether
// one has started since the last tick.
func (s *Script) checkRuntimes(now time.Time) (busy, called bool) {
	longCalls := 0
	for i := range s.pool.slots {
		rt := s.pool.slots[i].Load()
		if rt == nil {
			s.watchdog.observed[i] = observation{}
			continue
		}
		last := &s.watchdog.observed[i]
		state := rt.ticket.state.Load()
		if last.rt != rt || last.state != state {
			*last = observation{rt: rt, state: state, since: now}
			called = true
		}
		if phaseOf(state) != idle {
			if last.heap == 0 {
				last.heap, last.processTime = s.watchdog.heap.inUse(), s.watchdog.processTime()
			}
			busy = true
			if now.Sub(last.since) >= s.watchdog.timeout/2 {
				longCalls++
			}
			s.enforceLimits(last, now)
		}
	}
	s.watchdog.longCalls = longCalls
	s.dropSpares(func(last observation) bool { return now.Sub(last.since) >= idleSpare })
	if s.pool.building.Load() == 0 && s.watchdog.heap.hasLiveHeapGrown() {
		s.recycleAll()
	}
	s.recycleNext()
	return busy, called
}

// recycleAll schedules all current runtimes for replacement.
func (s *Script) recycleAll() {
	s.watchdog.recycling = s.watchdog.recycling[:0]
	for i := range s.pool.slots {
		if rt := s.pool.slots[i].Load(); rt != nil {
			s.watchdog.recycling = append(s.watchdog.recycling, rt)
		}
	}
	if _, due := s.throttle.Due("worn"); due {
		s.log.Info("the sidecar's memory use has grown; replacing the script's runtimes, which resets their variables")
	}
}

// recycleNext replaces one idle runtime that is scheduled for replacement as soon as a
// new one is ready, so that no request has to wait.
func (s *Script) recycleNext() {
	gone := func(rt *runtime) bool { return s.pool.slots[rt.slot].Load() != rt }
	s.watchdog.recycling = slices.DeleteFunc(s.watchdog.recycling, gone)
	if len(s.watchdog.recycling) == 0 || s.closed.Load() || s.pool.building.Load() > 0 {
		return
	}
	if !s.hasFresh() && s.addRuntime() {
		return
	}
	for _, rt := range s.watchdog.recycling {
		if state := rt.ticket.state.Load(); phaseOf(state) == idle && rt.ticket.move(state, retired) {
			s.replace(rt)
			return
		}
	}
}

// hasFresh reports whether there is a runtime that is not scheduled for replacement.
func (s *Script) hasFresh() bool {
	for i := range s.pool.slots {
		if rt := s.pool.slots[i].Load(); rt != nil && !slices.Contains(s.watchdog.recycling, rt) {
			return true
		}
	}
	return false
}

// enforceLimits interrupts a call that exceeds its deadline or its memory limit, and
// abandons the runtime if the interrupt has no effect.
func (s *Script) enforceLimits(last *observation, now time.Time) {
	age := now.Sub(last.since)
	switch phaseOf(last.state) {
	case running:
		var why error
		switch {
		case s.hasExecuted(last, s.watchdog.timeout, age):
			why = errDeadline
		case s.watchdog.strict && age >= s.watchdog.timeout:
			last.rt.starved, why = true, errDeadline
		case age > 0 && s.watchdog.heap.hasGrown(last.heap):
			why = errMemory
		}
		if why != nil && last.rt.ticket.move(last.state, interrupted) {
			last.rt.JS.Interrupt(why)
			last.state, last.since, last.processTime = with(last.state, interrupted), now, s.watchdog.processTime()
		}
	case interrupted:
		if s.hasExecuted(last, stuckGrace, age) && last.rt.ticket.move(last.state, abandoned) {
			s.abandon(last.rt, last.state)
		}
	}
}

// abandon replaces a runtime that is stuck in a built-in function. The goroutine that
// runs on it finds it abandoned when the function returns, and drops it.
func (s *Script) abandon(rt *runtime, state uint64) {
	total := s.stuck.Add(1)
	s.stuckNow.Add(1)
	if _, due := s.throttle.Due("stuck"); due {
		s.log.WithField("stuck", total).Warn("a script call is stuck in a built-in function that cannot be interrupted; replacing its runtime")
	}
	if isBuild(state) {
		s.pool.slots[rt.slot].Store(nil)
		s.built(rt, s.source.ErrorAt(srcfile.Position{}, "the top level of the script is stuck in a built-in function"))
		return
	}
	s.replace(rt)
}

// dropSpares retires the idle spares for which match returns true.
func (s *Script) dropSpares(match func(observation) bool) {
	for i := s.pool.permanent; i < len(s.pool.slots); i++ {
		last := s.watchdog.observed[i]
		if last.rt == nil || phaseOf(last.state) != idle || !match(last) {
			continue
		}
		if last.rt.ticket.move(last.state, retired) {
			s.pool.slots[i].Store(nil)
		}
		s.watchdog.observed[i] = observation{}
	}
}
