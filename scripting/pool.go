package scripting

import (
	"math"
	goruntime "runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"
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
// Requests that find no idle runtime wait in a queue. A call that ends passes its runtime to
// the first of them.
type pool struct {
	slots     []atomic.Pointer[runtime]
	highest   atomic.Int32 // number of slots that have ever been used
	permanent int
	recent    sync.Pool // of *runtime; a hint, may return retired runtimes
	waiting   atomic.Int32
	building  atomic.Int32

	mu    sync.Mutex
	queue []chan *runtime // of the waiting requests; each channel has room for one
}

func (p *pool) init(permanent, maximum int) {
	p.permanent = min(permanent, maximum)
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
func maxRuntimes(data int) int {
	budget := int64(defaultBudget)
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		budget = limit / budgetDivisor
	}
	return int(min(max(budget/int64(runtimeMemory+data*dataMemory), leastRuntimes), mostRuntimes))
}

// acquire reserves a runtime for one call. It returns nil if none becomes idle within the
// timeout of the script.
func (s *Script) acquire() *runtime {
	if s.pool.waiting.Load() == 0 {
		if rt, _ := s.pool.recent.Get().(*runtime); rt != nil && rt.ticket.begin() {
			return rt
		}
		if rt := s.pool.scan(); rt != nil {
			return rt
		}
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
	p.waiting.Add(1) // before the scan: a call that ends afterwards sees it
	defer p.waiting.Add(-1)
	turn := make(chan *runtime, 1)
	p.mu.Lock()
	if len(p.queue) == 0 {
		if rt := p.scan(); rt != nil {
			p.mu.Unlock()
			return rt
		}
	}
	p.queue = append(p.queue, turn)
	p.mu.Unlock()
	if p.count() < goruntime.GOMAXPROCS(0) {
		s.grow()
	}
	s.watch() // the calls that hold the runtimes may be stuck
	step := s.options.Timeout / growDivisor
	more := time.NewTicker(step)
	defer more.Stop()
	watch := stopwatch{time.Now(), s.options.processTime()}
	for left := s.options.Timeout; ; {
		select {
		case rt := <-turn:
			return rt
		case <-more.C:
		}
		elapsed, _ := watch.lap(time.Now(), s.options.processTime(), step)
		if left -= min(elapsed, step); left < step/2 {
			return p.leave(turn)
		}
		if p.isFirst(turn) {
			s.grow()
		}
	}
}

func (p *pool) isFirst(turn chan *runtime) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) > 0 && p.queue[0] == turn
}

// leave removes a request from the queue. It returns a runtime if one was passed on in the
// meantime.
func (p *pool) leave(turn chan *runtime) *runtime {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.queue, turn); i >= 0 {
		p.queue = slices.Delete(p.queue, i, i+1)
		return nil
	}
	return <-turn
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
func (p *pool) isBusy() bool {
	for i := range p.highest.Load() {
		if rt := p.slots[i].Load(); rt != nil && phaseOf(rt.ticket.state.Load()) != idle {
			return true
		}
	}
	return false
}

// pass gives idle runtimes to waiting requests.
func (p *pool) pass() {
	for p.waiting.Load() > 0 {
		p.mu.Lock()
		var rt *runtime
		if len(p.queue) > 0 {
			rt = p.scan()
		}
		if rt != nil {
			p.queue[0] <- rt
			p.queue = slices.Delete(p.queue, 0, 1)
		}
		p.mu.Unlock()
		if rt == nil {
			return
		}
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
		s.pool.pass()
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
	for i := range s.pool.slots {
		if s.pool.slots[i].Load() == nil && s.build(i) != nil {
			return true
		}
	}
	return false
}

// buildPermanent creates the permanent runtimes when the script is loaded.
func (s *Script) buildPermanent() error {
	for i := range s.pool.permanent {
		if err := <-s.build(i).built; err != nil {
			return err
		}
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
	s.pool.pass()
	s.taskGroup.done()
}
