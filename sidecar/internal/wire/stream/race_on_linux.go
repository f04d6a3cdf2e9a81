//go:build race && !portable

package stream

import (
	"runtime"
	"unsafe"
)

// raceRead and raceWrote report the memory accesses of a raw system call to the race
// detector.

func raceRead(p []byte) {
	if len(p) > 0 {
		runtime.RaceReadRange(unsafe.Pointer(unsafe.SliceData(p)), len(p))
	}
}

func raceWrote(p []byte) {
	if len(p) > 0 {
		runtime.RaceWriteRange(unsafe.Pointer(unsafe.SliceData(p)), len(p))
	}
}
