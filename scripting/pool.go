package scripting

import (
	"math"
	goruntime "runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"outrider/scripting/internal/engine/srcfile"
	"outrider/scripting/support/headroom"
)

const (
	// A script has one permanent runtime per processor, within these bounds. With a single one, a short
	// call beside a long one would have to wait until another is built.
	leastPermanent, mostPermanent = 2, 4

	// A request waits for a part of the timeout before a runtime is added beyond one per
	// processor. More of them run scripts at the same time but not sooner; they only help
	// short calls that wait for long ones.
	growDivisor = 4
)

// A pool holds a script's runtimes in slots. The first ones are permanent. The others are
// created while requests wait, and dropped when idle. A runtime is acquired by one
// compare-and-swap on its ticket. `recent` remembers the last runtime used on each processor:
// its memory is likely in that core's cache, and two cores rarely compete for the same one.
//
// Requests that find no idle runtime wait in a queue. A call that ends wakes the first of them, but
// does not reserve the runtime for it. On busy processors that request may not run for a long time, and
// all others would queue up behind a runtime that does nothing (a lock convoy).
type pool struct {
	slots []atomic.Pointer[runtime]
	// highest is the number of slots that have ever been used.
	highest   atomic.Int32
	permanent int
	// usable is the number of slots that may be filled. It is lower for a script whose top level keeps much memory.
	usable int
	// recent is only a hint, and may return retired runtimes.
	recent   sync.Pool
	waiting  atomic.Int32
	building atomic.Int32

	mu sync.Mutex
	// queue holds the channel that wakes each waiting request.
	queue []chan struct{}
	// grown is the last time at which a waiting request was due to add a runtime.
	grown time.Time
}

func (p *pool) init(permanent, maximum int) {
	p.permanent = min(permanent, maximum)
	p.usable = maximum
	p.slots = make([]atomic.Pointer[runtime], maximum)
}

// Sizes for the estimate of a runtime's memory, in bytes.
const (
	runtimeMemory = 512 << 10
	dataMemory    = 3         // per byte of the JSON text, if the script reads all of it
	defaultBudget = 256 << 20 // for all runtimes of a script, without a memory limit
	mostRuntimes  = 1024
	leastRuntimes = 4
	budgetDivisor = 8 // the part of the memory limit that the runtimes of a script may use
)

// maxRuntimes returns how many runtimes a script may have: as many as fit into a part of the
// process's memory limit.
func maxRuntimes(limit int64, data int) int {
	return int(min(max(runtimeBudget(limit)/int64(runtimeMemory+data*dataMemory), leastRuntimes), mostRuntimes))
}

func runtimeBudget(limit int64) int64 {
	if limit == math.MaxInt64 {
		return defaultBudget
	}
	return limit / budgetDivisor
}

// acquire reserves a runtime for one call. It returns nil if none becomes idle within the
// timeout of the script, not counting the time in which a runtime parses an input.
func (s *Script) acquire() *runtime {
	if rt, _ := s.pool.recent.Get().(*runtime); rt != nil && rt.ticket.begin() {
		return rt
	}
	if rt := s.pool.scan(); rt != nil {
		return rt
	}
	return s.waitForRuntime()
}

func (p *pool) scan() *runtime {
	for i := range p.highest.Load() {
		if rt := p.slots[i].Load(); rt != nil && rt.ticket.begin() {
			return rt
		}
	}
	return nil
}

// waitForRuntime queues for a runtime, and has further ones created meanwhile.
func (s *Script) waitForRuntime() *runtime {
	p := &s.pool
	turn := p.join() // before the scan: a call that ends afterwards sees it
	defer p.leave(turn)
	if rt := p.scan(); rt != nil {
		return rt
	}
	if p.count() < goruntime.GOMAXPROCS(0) {
		s.grow()
	}
	s.watch() // the calls that hold the runtimes may be stuck
	step := s.options.Timeout / growDivisor
	more := time.NewTicker(step)
	defer more.Stop()
	watch := stopwatch{time.Now(), s.options.processTime()}
	for left := s.options.Timeout; ; {
		ticked := false
		select {
		case <-turn:
		case <-more.C:
			ticked = true
		}
		if rt := p.scan(); rt != nil { // also at a tick, since the requests ahead may be waiting for a processor
			return rt
		}
		if !ticked {
			continue
		}
		elapsed, _ := watch.lap(time.Now(), s.options.processTime(), step)
		if !p.isParsing() {
			left -= min(elapsed, step)
		}
		if left < step/2 {
			return nil
		}
		if p.isDueToGrow(turn, step) {
			s.grow()
		}
	}
}

// join adds a request to the queue, and returns the channel that wakes it.
func (p *pool) join() chan struct{} {
	turn := make(chan struct{}, 1)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, turn)
	p.waiting.Add(1)
	return turn
}

// isDueToGrow reports whether a waiting request should add a runtime. That is up to the first one, but
// another takes over after an interval, since the first may be waiting for a processor.
func (p *pool) isDueToGrow(turn chan struct{}, interval time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := p.queue[0] == turn || time.Since(p.grown) >= interval
	if due {
		p.grown = time.Now()
	}
	return due
}

// leave removes a request from the queue. It wakes the next one, since another runtime may be idle.
func (p *pool) leave(turn chan struct{}) {
	p.mu.Lock()
	i := slices.Index(p.queue, turn)
	p.queue = slices.Delete(p.queue, i, i+1)
	p.waiting.Add(-1)
	p.mu.Unlock()
	p.wakeFirst()
}

// count returns the number of runtimes, including those that are being created.
func (p *pool) count() int {
	n := 0
	for i := range p.highest.Load() {
		if p.slots[i].Load() != nil {
			n++
		}
	}
	return n
}

// isBusy reports whether a runtime is in use or being created.
func (p *pool) isBusy() bool { return p.has(func(is phase) bool { return is != idle }) }

func (p *pool) isParsing() bool { return p.has(func(is phase) bool { return is == parsing }) }

func (p *pool) has(match func(phase) bool) bool {
	for i := range p.highest.Load() {
		if rt := p.slots[i].Load(); rt != nil && match(phaseOf(rt.ticket.state.Load())) {
			return true
		}
	}
	return false
}

// wakeFirst makes the first waiting request look for an idle runtime.
func (p *pool) wakeFirst() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 && len(p.queue[0]) == 0 {
		p.queue[0] <- struct{}{}
	}
}

// release ends the call on rt. It returns false if the deadline had passed; rt is then
// discarded and replaced.
func (s *Script) release(rt *runtime) bool {
	if rt.broken {
		s.discard(rt)
		return true
	}
	if !rt.ticket.end() {
		s.discard(rt)
		return false
	}
	if s.pool.waiting.Load() > 0 {
		s.pool.wakeFirst()
	} else if rt.slot < s.pool.permanent { // others are used only when needed, so that they become idle
		s.pool.recent.Put(rt)
	}
	return true
}

// retireAfterCall is release for a runtime that must not be used again.
func (s *Script) retireAfterCall(rt *runtime) bool {
	inTime := rt.ticket.live() || rt.broken
	s.discard(rt)
	return inTime
}

// discard takes a runtime out of service, unless the watchdog has already done so.
func (s *Script) discard(rt *runtime) {
	if rt.ticket.retire() {
		s.replace(rt)
		return
	}
	s.stuckNow.Add(-1) // the watchdog had abandoned the call
}

// replace clears the slot of a retired or abandoned runtime. A permanent runtime is
// recreated immediately, a spare on demand.
func (s *Script) replace(rt *runtime) {
	s.pool.slots[rt.slot].Store(nil)
	if rt.slot < s.pool.permanent && !s.closed.Load() {
		s.build(rt.slot)
	}
}

// grow starts to create a runtime if more requests wait than runtimes are being
// created.
func (s *Script) grow() {
	if s.pool.building.Load() < s.pool.waiting.Load() {
		s.addRuntime()
	}
}

// addRuntime starts to create a runtime in an empty slot. It returns false if there is
// none.
func (s *Script) addRuntime() bool {
	for i := range s.pool.usable {
		if s.pool.slots[i].Load() == nil && s.build(i) != nil {
			return true
		}
	}
	return false
}

// buildPermanent creates the permanent runtimes when the script is loaded. It leaves room for one more, as a trial needs.
func (s *Script) buildPermanent(job *headroom.Job) error {
	s.pool.building.Add(1) // keeps the watchdog from adding a runtime between two of these
	defer s.pool.building.Add(-1)
	each := runtimeMemory + s.source.Tokens*srcfile.RuntimeMemory
	for i := range s.pool.permanent {
		job.Grow(each)
		before := readMetric(heapAllocated)
		if err := <-s.build(i).built; err != nil {
			return err
		}
		kept := (readMetric(heapAllocated) - before) * 2 / 3 // the rest is typically garbage
		each = int64(min(kept, s.watchdog.heap.growth))
	}
	job.Grow(each)
	if fit := runtimeBudget(s.options.MemoryLimit) / max(each, 1); fit < int64(s.pool.usable) {
		s.pool.usable = min(max(int(fit), s.pool.permanent+1), s.pool.usable)
	}
	return nil
}

// build starts to create a runtime in an empty slot, on a new goroutine because the
// script's top-level code may be slow or never end. The watchdog treats that code like
// any other call. The result is sent to rt.built. build returns nil if the slot is not
// empty.
func (s *Script) build(slot int) *runtime {
	rt := &runtime{script: s, slot: slot, built: make(chan error, 1)}
	if !s.pool.slots[slot].CompareAndSwap(nil, rt) {
		return nil
	}
	for high := s.pool.highest.Load(); int(high) <= slot && !s.pool.highest.CompareAndSwap(high, int32(slot)+1); {
		high = s.pool.highest.Load()
	}
	s.pool.building.Add(1)
	s.taskGroup.add()
	s.watch()
	go s.finishBuild(rt)
	return rt
}

func (s *Script) finishBuild(rt *runtime) {
	err := rt.prepare()
	rt.ticket.open()
	if err == nil {
		err = rt.runTopLevel()
	}
	switch {
	case err == nil && rt.ticket.end():
	case rt.ticket.retire():
		s.pool.slots[rt.slot].Store(nil)
		if err == nil {
			err = s.deadlineError("the top level", "")
		}
	default: // abandoned: the watchdog has called built
		s.stuckNow.Add(-1)
		return
	}
	s.built(rt, err)
}

// built finishes the bookkeeping for a runtime that was created, failed or was
// abandoned.
func (s *Script) built(rt *runtime, err error) {
	s.pool.building.Add(-1) // before Load returns: requests that wait compare their number with it
	rt.built <- err
	s.pool.wakeFirst()
	s.taskGroup.done()
}
