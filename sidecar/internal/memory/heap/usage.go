package heap

import (
	"runtime"
	"runtime/metrics"
)

// Usage returns the bytes that count for the collector's limit, and the part of them that is garbage or free. Objects
// count as garbage until they have survived a collection.
func Usage() (held, garbage int64) {
	samples := [...]metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples[:])
	size := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	total, released, free, objects, live := size(0), size(1), size(2), size(3), size(4)
	return total - released, free + max(objects-live, 0)
}

// NextCollection returns a channel that is closed after the next garbage collection.
func NextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, done) // small objects without pointers share a slot
	return done
}
