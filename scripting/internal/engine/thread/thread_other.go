//go:build !linux

package thread

import "time"

// Current returns the same ID for all threads.
func Current() ID { return 1 }

// CPUTime returns the CPU time of the whole process, and false: that of another thread cannot be read without cgo.
func CPUTime(ID) (used time.Duration, isOwn bool) { return processTime(), false }
