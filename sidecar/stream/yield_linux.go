//go:build !portable

package stream

import (
	"runtime"
	_ "unsafe" // for go:linkname
)

// goyield is runtime.Gosched without waking another thread. The runtime keeps it for packages that use it
// in this way.
//
//go:linkname goyield runtime.goyield
func goyield()

// Times are in milliseconds.
const (
	// yieldAfter is the time after which the attendant calls the scheduler, which would otherwise
	// interrupt it after 10 ms.
	yieldAfter = 9
	// wakeEvery is the number of these calls of which one also wakes another thread, in case none waits
	// for the events and timers of the runtime.
	wakeEvery = 100
)

// yields counts the calls of the scheduler between direct waits. Only the attendant uses it.
type yields struct {
	last  int64 // time of the last one, on the loop's clock
	count int
}

// letOthersRun gives other goroutines their turn before a direct wait. With a single processor they can only
// run now. With more, it is rarely needed, and avoids to wake another thread: that would delay the requests
// that are served alone.
func (y *yields) letOthersRun(parallel bool, now int64) {
	if !parallel {
		runtime.Gosched()
		return
	}
	if now-y.last < yieldAfter {
		return
	}
	if y.count%wakeEvery == 0 {
		runtime.Gosched()
	} else {
		goyield()
	}
	y.count, y.last = y.count+1, now
}
