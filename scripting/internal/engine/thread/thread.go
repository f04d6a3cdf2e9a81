// Package thread reads the CPU time of a thread of this process, from any other thread.
package thread

import (
	"syscall"
	"time"
)

// ID identifies a thread. It is never 0.
type ID int

func processTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // cannot fail with these arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
