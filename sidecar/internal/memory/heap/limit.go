// Package heap keeps Go's heap below the container's memory limit, and returns free memory to the system.
package heap

import (
	"cmp"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/sirupsen/logrus"
)

// heapShare is the part of the memory limit that the garbage collector keeps the process
// below; the rest is for memory that the runtime does not count.
const heapShare = 85 // percent

// smallContainer is the limit up to which huge pages do more harm than good. The kernel charges their unused
// parts too, which takes about 5 MiB.
const smallContainer = 256 << 20

// SetLimit tells the garbage collector about the container's memory limit, which the
// runtime does not read itself. GOMEMLIMIT in the environment takes precedence. It returns
// the available memory in bytes: the limit or the sidecar's share of it, else the machine's
// memory, or 0 if neither is known. total includes the share of the app.
func SetLimit(log logrus.FieldLogger, withApp bool) (own, total int64) {
	limit, total := Available()
	available := limit
	if withApp {
		available = ShareBesideApp(limit)
	} else {
		AvoidHugePages(limit)
	}
	if limit > 0 {
		KeepBelow(available)
	}
	switch goal := os.Getenv("GOMEMLIMIT"); {
	case goal != "":
		log.WithFields(logrus.Fields{"GOMEMLIMIT": goal, "limit": limit}).Info("memory is kept below GOMEMLIMIT")
	case limit > 0:
		log.WithFields(logrus.Fields{"limit": limit, "goal": available / 100 * heapShare}).Info("memory is kept below the container's limit")
	}
	return cmp.Or(available, total), total
}

// KeepBelow makes the garbage collector keep the process below so many bytes, unless GOMEMLIMIT is set.
func KeepBelow(bytes int64) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(bytes / 100 * heapShare)
	}
}

// AvoidHugePages turns those off in a small container, also for the processes that this one starts.
func AvoidHugePages(limit int64) {
	if limit > 0 && limit <= smallContainer {
		disableHugePages()
	}
}

// Available returns the container's memory limit in bytes, which is 0 if there is none. total is that limit, else the
// machine's memory, or 0 if neither is known.
func Available() (limit, total int64) {
	container, _ := memlimit.FromCgroup()
	machine, _ := memlimit.FromSystem()
	return int64(container), int64(cmp.Or(container, machine))
}

// DelayFirstCollection moves the first collection from a heap of 4 MiB to one of 16 MiB, which an ordinary start does
// not reach. The limit of [SetLimit] still applies, and GOGC in the environment takes precedence.
func DelayFirstCollection() {
	if os.Getenv("GOGC") == "" {
		usual := debug.SetGCPercent(400)
		afterCollection(func() { debug.SetGCPercent(usual) })
	}
}

// ShareBesideApp returns the part of a memory limit for a sidecar that shares it with the app.
func ShareBesideApp(limit int64) int64 { return min(max(limit/8, 32<<20), limit) }
