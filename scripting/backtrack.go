package scripting

import (
	"time"

	"outrider/scripting/internal/pattern"
)

const (
	attemptSlack   = 20 * time.Millisecond // beyond the timeout, so that the watchdog has usually acted by then
	attemptStretch = 20                    // suits a process that gets 5 % of a processor
)

// backtrack runs a backtracking search, which has no checkpoints. It can only give up after a time on the clock,
// and that also passes while the process is paused. So it begins again until the watchdog interrupts the call.
// Each attempt gets as long as the rest of the timeout takes at the speed that the process has had, but
// ends about when the heap would reach its limit.
func (rt *runtime) backtrack(attempt pattern.Attempt) {
	rt.becomeLong()
	rt.backtracking.Store(true)
	defer rt.backtracking.Store(false)
	o := &rt.script.options
	began, before, heap := time.Now(), o.processTime(), uint64(0)
	limit := o.Timeout
	if limit > defaultTimeout { // long enough to fill the memory, so begin with a sample
		limit, heap = min(limit/10, defaultTimeout), readMetric(heapInUse)
	}
	for !attempt(limit + attemptSlack) {
		rt.poll()
		used := max(o.processTime()-before, 1)
		rest := float64(max(o.Timeout-used, 0))
		if now := readMetric(heapInUse); heap > 0 && now > heap {
			rest = min(rest, float64(used)*float64(rt.script.watchdog.heap.growth)/float64(now-heap))
		}
		limit = time.Duration(rest * min(max(float64(time.Since(began))/float64(used), 1), attemptStretch))
	}
}
