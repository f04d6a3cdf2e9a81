package procs

import "syscall"

// WakeMonitor wakes the thread that preempts goroutines, by a system call that the Go runtime tracks. That
// thread sleeps until such a call, or until the earliest timer that it knew of. Meanwhile one goroutine can
// keep the only processor.
func WakeMonitor() { _, _ = syscall.Write(-1, nil) }
