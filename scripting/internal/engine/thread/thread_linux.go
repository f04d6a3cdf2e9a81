package thread

import (
	"time"

	"golang.org/x/sys/unix"
)

// Current returns the thread of the calling goroutine, which has to be locked to it.
func Current() ID { return ID(unix.Gettid()) }

// CPUTime returns the CPU time that a thread has used. Where the system does not tell, it returns that of the whole
// process, and false.
func CPUTime(id ID) (used time.Duration, isOwn bool) {
	const schedulerClock, perThread = 2, 4 // as pthread_getcpuclockid(3) encodes them
	var t unix.Timespec
	if unix.ClockGettime(int32(^id<<3|perThread|schedulerClock), &t) != nil {
		return processTime(), false
	}
	return time.Duration(t.Nano()), true
}
