package budget

import (
	"cmp"
	"math"
	"sync/atomic"
)

// growth limits requests to the room that the container has, whatever the budget's limit is. Its values are 0 until
// that room is known.
type growth struct {
	maxUsed, maxActive atomic.Int64
	raisedAt           atomic.Int64 // maxActive was last raised at this time.
}

const (
	// downloadCost is the memory of a download with full socket buffers. Any request may turn out to be one.
	downloadCost = 256 << 10
	// fillTime is the time after which the memory of new requests shows in the container's usage, in milliseconds.
	fillTime = 250
)

// LimitGrowth says that the container has room for only so many more bytes. No more requests start than could fill
// them, and further ones only after those have shown what they take. It may be called at any time, one call at a time.
func (b *Budget) LimitGrowth(bytes int64) {
	g, now := &b.growth, b.alarm.Now()
	g.maxUsed.Store(max(b.used()+bytes, 1))
	switch next, present := max(b.active.Load()+bytes/downloadCost, 1), g.maxActive.Load(); {
	case next < present:
		g.maxActive.Store(next)
	case next > present && (present == 0 || now-g.raisedAt.Load() >= fillTime):
		g.maxActive.Store(next)
		g.raisedAt.Store(now)
	}
}

// containerRoom returns the bytes that reservations may still take of the container.
func (b *Budget) containerRoom() int64 {
	return cmp.Or(b.growth.maxUsed.Load(), math.MaxInt64) - b.used()
}

// mayGrow reports whether the container has room for another running request.
func (u usage) mayGrow() bool { return u.maxActive == 0 || u.active < u.maxActive }

// containerIsFilledTo reports whether requests have so many percent of the places that the container has for them.
// Resting ones count on neither side, since they do not grow.
func (u usage) containerIsFilledTo(percent int64) bool {
	return u.maxActive != 0 && 100*(u.active-u.resting) >= percent*(u.maxActive-u.resting)
}
