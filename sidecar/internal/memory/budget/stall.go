package budget

import "time"

// A stall is the time since a bulkhead last started a request. Its times are in milliseconds.
type stall struct {
	// length is the least time that each of the bulkhead's running requests has taken so far.
	length int64
	// running counts those requests.
	running int64
	// maxWait is the time for which a request may wait.
	maxWait int64
	// ranOut is set if other work was refused for lack of memory during the stall.
	ranOut bool
}

// bulkheadStall is the time without a start after which a bulkhead counts as stalled, not as busy.
const bulkheadStall = 2 * time.Second

// stallOf returns the current stall of h. The caller holds bulkheads.mu.
func (b *Budget) stallOf(h *Bulkhead, now int64) stall {
	return stall{
		length: now - h.startedAt, running: h.running.Load(), maxWait: b.maxWait.Load(),
		ranOut: b.bulkheads.ranOutAt.Load() > h.startedAt,
	}
}

// givesWay reports whether a request that waits behind so many others may be refused to make room. A slow or
// paused backend looks like a hung one at first. So until work is lost anyway, the request gives way only to
// bystanders, and only if its turn would come too late at the pace of the running requests.
func (s stall) givesWay(waited, ahead int64, hasBystanders bool) bool {
	switch {
	case s.length < millis(bulkheadStall):
		return false
	case s.ranOut || s.length >= s.maxWait:
		return true
	}
	rounds := ahead / max(s.running, 1)
	return hasBystanders && waited+rounds*s.length >= s.maxWait
}

// NoteOutOfMemory records that work was refused for lack of memory. The requests of stalled bulkheads then make room.
func (b *Budget) NoteOutOfMemory() { b.bulkheads.ranOutAt.Store(b.alarm.Now()) }
