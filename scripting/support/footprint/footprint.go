// Package footprint reads how much memory the Go runtime takes.
package footprint

import "runtime/metrics"

// A Reading is the runtime's memory at one time, in bytes.
type Reading struct {
	// Held is the memory that the runtime has from the system. It counts for the collector's limit.
	Held int64
	// Free is the part of Held that is ready for new objects, and Young the part in objects that have not survived
	// a collection yet. Most of those are garbage.
	Free, Young int64
	// Allocated is the sum of all allocations so far.
	Allocated int64
}

// Read takes a reading.
func Read() Reading {
	samples := [...]metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(samples[:])
	size := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	total, released, free, objects, live, allocated := size(0), size(1), size(2), size(3), size(4), size(5)
	return Reading{Held: total - released, Free: free, Young: max(objects-live, 0), Allocated: allocated}
}
