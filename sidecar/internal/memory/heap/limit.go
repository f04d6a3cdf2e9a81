// Package heap keeps Go's heap below the container's memory limit, and returns free memory to the system.
package heap

import (
	"cmp"
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/sirupsen/logrus"
)

// heapShare is the part of the memory limit that the garbage collector keeps the process
// below; the rest is for memory that the runtime does not count.
const heapShare = 85 // percent

// SetLimit tells the garbage collector about the container's memory limit, which the
// runtime does not read itself. GOMEMLIMIT in the environment takes precedence. It returns
// the available memory in bytes: the limit or the sidecar's share of it, else the machine's
// memory, or 0 if neither is known. total includes the share of the app.
func SetLimit(log logrus.FieldLogger, withApp bool) (own, total int64) {
	container, _ := memlimit.FromCgroup() // 0 if there is no limit
	machine, _ := memlimit.FromSystem()
	limit, available := int64(container), int64(container)
	if withApp {
		available = shareBesideApp(limit)
	}
	switch goal := os.Getenv("GOMEMLIMIT"); {
	case goal != "":
		log.WithFields(logrus.Fields{"GOMEMLIMIT": goal, "limit": limit}).Info("memory is kept below GOMEMLIMIT")
	case limit > 0:
		debug.SetMemoryLimit(available / 100 * heapShare)
		log.WithFields(logrus.Fields{"limit": limit, "goal": available / 100 * heapShare}).Info("memory is kept below the container's limit")
	}
	return cmp.Or(available, int64(machine)), cmp.Or(limit, int64(machine))
}

// LeaveRoomForSockets lowers the limit that SetLimit has derived, by the kernel's memory for open
// sockets and for buffered data, until ctx ends. Otherwise garbage and sockets together exceed the container's limit.
// It looks after each collection, so it does not wake an idle sidecar.
func LeaveRoomForSockets(ctx context.Context, socketCost func() int64, buffered func() int64) {
	goal := debug.SetMemoryLimit(-1)
	if goal == math.MaxInt64 || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	var recent peak
	for {
		select {
		case <-ctx.Done():
			return
		case <-nextCollection():
			sockets := recent.add(socketCost(), time.Now())
			if buffered != nil {
				sockets += withRoomForCode(buffered())
			}
			debug.SetMemoryLimit(limitBesideSockets(goal, neededMemory(), sockets))
		}
	}
}

// returnTime is the time for which sockets keep their room after they are closed. Clients that were all dropped
// come back faster than collections follow one another.
const returnTime = 3 * time.Second

// peak holds the highest of recent values.
type peak struct {
	value int64
	at    time.Time
}

// add notes a value, and returns the peak, which lasts for returnTime.
func (p *peak) add(value int64, now time.Time) int64 {
	if value >= p.value || now.Sub(p.at) > returnTime {
		*p = peak{value, now}
	}
	return p.value
}

// withRoomForCode returns the room to leave for buffered bytes, which is up to 8 MiB more. They keep growing
// between collections. In a small container they would evict the program's code, and scripts would miss their
// deadlines while the kernel reads it again.
func withRoomForCode(buffered int64) int64 { return buffered + min(buffered, 8<<20) }

// garbageShare is the part of the collector's goal that stays available for garbage however many sockets
// there are, a sixteenth.
const garbageShare = 16

// limitBesideSockets returns the collector's limit. It stays above the needed memory, since a lower limit
// frees nothing, and only makes the collector run all the time.
func limitBesideSockets(goal, needed, sockets int64) int64 {
	return min(goal, max(goal-sockets, needed+goal/garbageShare))
}

// neededMemory returns the bytes that count for the collector's limit, and that the last collection could not free.
func neededMemory() int64 {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	size := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	total, released, free, objects, live := size(0), size(1), size(2), size(3), size(4)
	return total - released - free - objects + live
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, done) // small objects without pointers share a slot
	return done
}

// shareBesideApp returns the part of a memory limit for a sidecar that shares it with the app.
func shareBesideApp(limit int64) int64 { return min(max(limit/8, 32<<20), limit) }
