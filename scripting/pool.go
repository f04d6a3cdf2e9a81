package scripting

import (
	"math"
	goruntime "runtime"
	"sync"
	"sync/atomic"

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

	// mostSpares limits the runtimes beyond one per processor. Each long call keeps a thread, and takes a
	// part of the processors from the one that has come furthest.
	mostSpares = 32
)

// A pool holds a script's runtimes in slots. The first ones are permanent. The others are
// created while requests wait, and dropped when idle. A runtime is acquired by one
// compare-and-swap on its ticket. `recent` remembers the last runtime used on each processor:
// its memory is likely in that core's cache, and two cores rarely compete for the same one.
//
// Requests that find no idle runtime wait in a queue, see pool_queue.go.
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
	// failing is set if the latest runtime could not be created.
	failing atomic.Bool

	mu    sync.Mutex
	queue []*waiter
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
	leastRuntimes = 4
	budgetDivisor = 8 // the part of the memory limit that the runtimes of a script may use
)

// maxRuntimes returns how many runtimes a script may have: as many as fit into a part of the
// process's memory limit.
func maxRuntimes(limit int64, data int) int {
	fit := max(runtimeBudget(limit)/int64(runtimeMemory+data*dataMemory), leastRuntimes)
	return int(min(fit, int64(goruntime.GOMAXPROCS(0)+mostSpares)))
}

func runtimeBudget(limit int64) int64 {
	if limit == math.MaxInt64 {
		return defaultBudget
	}
	return limit / budgetDivisor
}

// acquire reserves a runtime for one call. It returns nil if the script is too busy, and also the response to a
// request that has ended during the wait.
func (s *Script) acquire(r LiveRequest) (_ *runtime, refused *Respond) {
	if rt, _ := s.pool.recent.Get().(*runtime); rt != nil && rt.ticket.begin() {
		return rt, nil
	}
	if rt := s.pool.scan(); rt != nil {
		return rt, nil
	}
	var rt *runtime
	if refused = r.WaitForTurn(func() { rt = s.waitForRuntime() }); refused != nil && rt != nil {
		s.release(rt)
		return nil, refused
	}
	return rt, refused
}

func (p *pool) scan() *runtime {
	for i := range p.highest.Load() {
		if rt := p.slots[i].Load(); rt != nil && rt.ticket.begin() {
			return rt
		}
	}
	return nil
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

func (p *pool) hasIdle() bool { return p.has(func(is phase) bool { return is == idle }) }

func (p *pool) has(match func(phase) bool) bool {
	for i := range p.highest.Load() {
		if rt := p.slots[i].Load(); rt != nil && match(phaseOf(rt.ticket.state.Load())) {
			return true
		}
	}
	return false
}

// release ends the call on rt. A runtime that is broken or was interrupted is replaced.
func (s *Script) release(rt *runtime) {
	rt.stopMeasuring()
	switch {
	case rt.broken || !rt.ticket.end():
		s.discard(rt)
	case s.pool.waiting.Load() > 0:
		s.pool.wakeFirst()
	case rt.slot < s.pool.permanent: // others are used only when needed, so that they become idle
		s.pool.recent.Put(rt)
	}
}

// discard takes a runtime out of service, unless the watchdog has already done so.
func (s *Script) discard(rt *runtime) {
	rt.stopMeasuring()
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

// growFor starts to create a runtime, unless one is being created for each of so many requests.
func (s *Script) growFor(requests int) {
	if int(s.pool.building.Load()) < requests {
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
	rt.stopMeasuring()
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
	s.pool.failing.Store(err != nil)
	rt.built <- err
	s.pool.wakeFirst()
	s.taskGroup.done()
}
