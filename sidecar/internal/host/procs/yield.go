package procs

import "time"

const (
	// A thread that handles yieldEvents within yieldWindow has no pauses of its own.
	yieldEvents = 64
	yieldWindow = 4 * time.Millisecond

	// A yield that takes longYield has gone to a process that computes. None follows for yieldPause times as long.
	longYield  = 2 * time.Millisecond
	yieldPause = 100
)

// A Yielder lets other threads have their turn: those of the process, and those of its app and clients. If there are
// more running threads than cores, the kernel may put two on one core. One then runs for a whole time slice, some
// 4 ms, while the other waits in the middle of a request. A Yielder belongs to one goroutine at a time.
type Yielder struct {
	Yield func() // gives up the rest of the thread's time slice

	events      int
	since       time.Time
	pausedUntil time.Time
}

// Note counts events that were handled, and yields if they come without a pause.
func (y *Yielder) Note(events int) {
	if y.events += events; y.events < yieldEvents {
		return
	}
	began := time.Now()
	isBusy := began.Sub(y.since) < yieldWindow
	if y.events, y.since = 0, began; !isBusy || began.Before(y.pausedUntil) {
		return
	}
	y.Yield()
	if took := time.Since(began); took >= longYield {
		y.pausedUntil = began.Add(yieldPause * took)
	}
}
