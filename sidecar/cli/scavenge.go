package cli

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"outrider/sidecar/internal/alarm"
)

// scavenger returns memory to the system after load has ended. The runtime does so late:
// it knows what is free after a collection, and a process that allocates little collects
// every two minutes and needs two collections to empty its pools.
type scavenger struct {
	allocated uint64 // total bytes allocated at the last tick
	kept      uint64 // bytes held after the last scavenge
}

const (
	scavengeEvery = 5 * time.Second
	quietBelow    = 4 << 20 // bytes allocated between two ticks; less is idle
	leastScavenge = 8 << 20 // bytes; less is not worth a collection
)

// footprint is the memory that the runtime holds from the system and its total
// allocations, in bytes.
type footprint struct{ held, allocated uint64 }

func currentFootprint() footprint {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(samples)
	return footprint{
		held:      samples[0].Value.Uint64() - samples[1].Value.Uint64(),
		allocated: samples[2].Value.Uint64(),
	}
}

// run scavenges when it is due, until ctx is done.
func (s *scavenger) run(ctx context.Context, beforeLongWork func()) {
	alarm.Every(ctx, scavengeEvery, func() {
		if s.due(currentFootprint()) {
			beforeLongWork()
			runtime.GC() // pools give up what they keep at the second collection
			debug.FreeOSMemory()
			s.kept = currentFootprint().held
		}
	})
}

// due reports whether the process is idle and holds much more memory than after the last
// scavenge. Under load the runtime collects often enough itself.
func (s *scavenger) due(now footprint) bool {
	quiet := now.allocated-s.allocated < quietBelow
	s.allocated = now.allocated
	s.kept = min(s.kept, now.held)
	return quiet && now.held-s.kept >= max(leastScavenge, s.kept/4)
}
