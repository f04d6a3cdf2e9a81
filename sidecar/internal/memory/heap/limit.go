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
	container, _ := memlimit.FromCgroup() // 0 if there is no limit
	machine, _ := memlimit.FromSystem()
	limit, available := int64(container), int64(container)
	if withApp {
		available = ShareBesideApp(limit)
	} else if limit > 0 && limit <= smallContainer {
		avoidHugePages()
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
