package scripting

import (
	"syscall"
	"time"
)

// A call can take several times its timeout if it has to wait for a processor, as on a busy
// machine or with a CPU limit. The timeout applies to the time that it executes.
const (
	maxStretch     = 3  // a request waits for the call
	patientStretch = 30 // no request waits
)

// LongestCall returns how long a call with this timeout can take before it is interrupted. Time in which the
// whole process is paused does not count.
func LongestCall(timeout time.Duration) time.Duration { return maxStretch * timeout }

// processTime returns the CPU time that the process has used.
func processTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // cannot fail with these arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// crowd is the number of runnable goroutines from which a preempted call may spend its whole timeout in the
// run queue, as when a client opens a thousand connections.
const crowd = 128

func runnableGoroutines() uint64 { return readMetric("/sched/goroutines/runnable:goroutines") }

// shareOfCall returns each call's part of the CPU time that the process has used between two ticks. Measuring
// each call would cost too much, so the calls get equal parts, as do the goroutines of a crowd.
func (s *Script) shareOfCall(used time.Duration) time.Duration {
	parts := max(s.watchdog.calls, 1)
	if waiting := int(s.options.runnable()); waiting >= crowd {
		parts = max(parts, waiting)
	}
	return used / time.Duration(parts)
}

// hasExecuted reports whether a call has executed for a time since the observation, as shareOfCall estimates it.
func (s *Script) hasExecuted(last *observation, limit, age time.Duration) bool {
	if age < limit {
		return false
	}
	longest := maxStretch * limit
	if s.options.Patient || isBuild(last.state) {
		longest = patientStretch * limit
	}
	used := s.watchdog.processTime() - last.processTime
	awake := time.Duration(last.ticks) * s.watchdog.tick
	if phaseOf(last.state) == running { // an interrupted call that waits for a processor is not stuck
		awake = max(awake, min(age, used)) // ticks are late while the processors are saturated
	}
	return awake >= longest || last.executed >= limit
}

// shortestPause is the delay from which a timer shows that the process was paused or throttled.
const shortestPause = 20 * time.Millisecond

// A stopwatch finds the pauses of the process between the ticks of a timer.
type stopwatch struct {
	at   time.Time     // of the last tick
	used time.Duration // CPU time then
}

// lap returns the time since the last tick. If that included a pause, it returns only the CPU time.
func (w *stopwatch) lap(now time.Time, used, interval time.Duration) (elapsed time.Duration, paused bool) {
	elapsed, executed := now.Sub(w.at), used-w.used
	w.at, w.used = now, used
	if elapsed-max(interval, executed) >= shortestPause {
		return executed, true
	}
	return elapsed, false
}
