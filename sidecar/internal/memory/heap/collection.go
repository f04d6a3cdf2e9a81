package heap

import (
	"os"
	"runtime"
	"runtime/debug"
)

// NextCollection returns a channel that is closed after the next garbage collection.
func NextCollection() <-chan struct{} {
	done := make(chan struct{})
	afterCollection(func() { close(done) })
	return done
}

// DelayFirstCollection moves the first collection from a heap of 4 MiB to one of 16 MiB, which an ordinary start does
// not reach. The limit of [SetLimit] still applies, and GOGC in the environment takes precedence.
func DelayFirstCollection() {
	if os.Getenv("GOGC") == "" {
		usual := debug.SetGCPercent(400)
		afterCollection(func() { debug.SetGCPercent(usual) })
	}
}

func afterCollection(f func()) {
	runtime.AddCleanup(new(*byte), func(f func()) { f() }, f) // small objects without pointers share a slot
}
