package scripting

import (
	goruntime "runtime"
	"slices"
	"sort"
	"time"
)

// A waiter is a request in the queue of a pool. A call that ends wakes the first one, but does not reserve the
// runtime for it. On busy processors that request may not run for a long time, and all others would queue up
// behind a runtime that does nothing (a lock convoy).
//
// Thousands may wait, so they have no timers. The watchdog does what is due, in tendQueue.
type waiter struct {
	since time.Time
	woken chan struct{}
}

func (w *waiter) wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

// waitForRuntime queues for a runtime. It returns nil after the timeout if waiting longer is futile.
func (s *Script) waitForRuntime() *runtime {
	p := &s.pool
	w := p.join() // before the scan: a call that ends afterwards sees it
	defer p.leave(w)
	if rt := p.scan(); rt != nil {
		return rt
	}
	if p.count() < goruntime.GOMAXPROCS(0) {
		s.growFor(int(p.waiting.Load()))
	}
	s.watch()
	for {
		<-w.woken
		if rt := p.scan(); rt != nil || s.isWaitingFutile() && time.Since(w.since) >= s.options.Timeout {
			return rt
		}
	}
}

func (s *Script) isWaitingFutile() bool { return s.hangs() || s.pool.failing.Load() }

// tendQueue adds runtimes for requests that have waited for long, and wakes those that should look again.
func (s *Script) tendQueue() {
	p := &s.pool
	if p.waiting.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.isWaitingFutile() {
		for _, w := range p.waitingFor(s.options.Timeout) {
			w.wake()
		}
	}
	if !p.hasIdle() {
		s.growFor(len(p.waitingFor(s.options.Timeout / growDivisor)))
		return
	}
	// The requests that were woken for the idle runtime may be waiting for a processor.
	if i := slices.IndexFunc(p.queue, func(w *waiter) bool { return len(w.woken) == 0 }); i >= 0 {
		p.queue[i].wake()
	}
}

// waitingFor returns the requests that have waited at least this long. The caller holds mu.
func (p *pool) waitingFor(d time.Duration) []*waiter {
	latest := time.Now().Add(-d)
	return p.queue[:sort.Search(len(p.queue), func(i int) bool { return p.queue[i].since.After(latest) })]
}

func (p *pool) join() *waiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &waiter{since: time.Now(), woken: make(chan struct{}, 1)}
	p.queue = append(p.queue, w)
	p.waiting.Add(1)
	return w
}

// leave removes a request from the queue. It wakes the next one, since another runtime may be idle.
func (p *pool) leave(w *waiter) {
	p.mu.Lock()
	i := slices.Index(p.queue, w)
	p.queue = slices.Delete(p.queue, i, i+1)
	p.waiting.Add(-1)
	p.mu.Unlock()
	p.wakeFirst()
}

// wakeFirst makes the first waiting request look for an idle runtime.
func (p *pool) wakeFirst() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 {
		p.queue[0].wake()
	}
}
