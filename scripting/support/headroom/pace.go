package headroom

import (
	"runtime/debug"
	"sync"
	"sync/atomic"

	"outrider/scripting/support/footprint"
)

const (
	// fullShare is the part of the limit beyond which too little is left for the program's code and the kernel.
	fullShare = 94 // percent
	// paceStep is the number of bytes that paced steps may allocate between two readings.
	paceStep = 512 << 10
)

//nolint:gochecknoglobals // the memory is the process's
var (
	paced  atomic.Int64 // bytes that steps have announced
	pacing sync.Mutex   // held by a step near the limit
)

// Pace runs a step that allocates about so many bytes, mostly of garbage. Near the limit, steps run one at a time, and
// wait for a collection if they need its memory: the collector itself lets the heap pass the limit rather than take
// over half of the CPU. Pace reports false if the memory was full even so. A step must not call it.
func Pace(bytes int64, step func()) (hadRoom bool) {
	total := Total()
	if sum := paced.Add(bytes); sum/paceStep == (sum-bytes)/paceStep || footprint.Read().Held+bytes < total/4*3 {
		step()
		return true
	}
	pacing.Lock()
	defer pacing.Unlock()
	room := func() int64 { return total/100*fullShare - footprint.Read().Held }
	if hadRoom = room() >= bytes+paceStep; !hadRoom {
		debug.FreeOSMemory()
		hadRoom = room() >= 2*paceStep
	}
	step()
	return hadRoom
}
