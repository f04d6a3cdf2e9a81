package overload

import (
	"runtime"
	"runtime/debug"
	"sync"

	"outrider/scripting/support/footprint"
	"outrider/sidecar/internal/memory/cgroup"
	"outrider/sidecar/internal/memory/heap"
)

// Memory is the memory that a Guard watches. [Container] is the real one. The Guard makes one call at a time.
type Memory interface {
	// Limit returns the bytes above which the kernel kills the sidecar.
	Limit() int64
	// Usage reads the usage, while the sidecar has so many sockets open. Others may call it too, at any time.
	Usage(sockets int) Usage
	// LimitHeap makes the garbage collector keep the heap below this many bytes.
	LimitHeap(bytes int64)
	// Collect returns the garbage to the system.
	Collect()
	// ShrinkCode makes the program's code need less of the cache from now on.
	ShrinkCode()
	// NextCollection returns a channel that is closed after the next garbage collection.
	NextCollection() <-chan struct{}
}

// Usage is one reading of the memory, in bytes.
type Usage struct {
	Container int64 // Container is the memory that the kernel cannot reclaim from the container's processes.
	Buffers   int64 // Buffers is the part of Container in socket buffers.
	Heap      int64 // Heap is all that the Go runtime holds.
	Garbage   int64 // Garbage is the part of Heap that a collection would free.

	FreeBuffers bool // The buffers of TCP sockets do not count for the limit.
}

// withUnixSockets adds the bytes in their buffers. Version 2 counts them as other memory of the kernel, and in version 1
// they cannot be told from its caches.
func (u Usage) withUnixSockets(bytes int64) Usage {
	if u.Buffers += bytes; u.FreeBuffers {
		u.Container += bytes
	}
	return u
}

// Container is the Memory of this process's container.
type Container struct {
	group  *cgroup.Group
	goal   int64
	shrunk sync.Once
}

// NewContainer returns the memory of a cgroup. The garbage collector's present limit stays the highest one.
func NewContainer(group *cgroup.Group) *Container {
	return &Container{group: group, goal: debug.SetMemoryLimit(-1)}
}

// Limit implements Memory.
func (c *Container) Limit() int64 { return c.group.Limit() }

// Usage implements Memory.
func (c *Container) Usage(sockets int) Usage {
	all := c.group.Usage(sockets)
	now := footprint.Read()
	// With many processors, the kernel updates its statistics late. Most of this estimate is certainly in use.
	own := (now.Held+int64(sockets)*SocketCost)/4*3 + all.Buffers
	return Usage{Container: max(all.Needed, own), Buffers: all.Buffers, Heap: now.Held, Garbage: now.Free + now.Young, FreeBuffers: !c.group.ChargesBuffers()}
}

// LimitHeap implements Memory.
func (c *Container) LimitHeap(bytes int64) { debug.SetMemoryLimit(min(bytes, c.goal)) }

// Collect implements Memory.
func (*Container) Collect() {
	runtime.GC() // pools give up what they keep at the second collection
	debug.FreeOSMemory()
}

// ShrinkCode implements Memory.
func (c *Container) ShrinkCode() { c.shrunk.Do(disableReadAhead) }

// NextCollection implements Memory.
func (*Container) NextCollection() <-chan struct{} { return heap.NextCollection() }
