package spool

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
)

// maxUnwritten limits the bytes of all files that have not reached the disk.
const maxUnwritten = 8 << 20

// pageCache keeps the unwritten pages of all files within maxUnwritten. They count as the container's memory, and
// when they fill it, the kernel stalls every request until the disk has caught up.
type pageCache struct {
	start   func(func())
	flush   func(*os.File) error
	flushes chan struct{} // flushes has an element for each flush in progress.

	// mu guards the rest. flushed is signalled when unwritten has fallen.
	mu      sync.Mutex
	flushed sync.Cond
	// dirty has the bytes of each file for which no flush has begun.
	dirty map[*cachedFile]int64
	// unwritten is the sum of those and of flushing, which counts the bytes whose flush has begun.
	unwritten, flushing int64
}

// cachedFile is an open file, which the cache may flush at any time.
type cachedFile struct {
	*os.File
	failure atomic.Pointer[error]
}

// flushError returns the error of an earlier flush. The kernel reports it only once, and may drop the data.
func (f *cachedFile) flushError() error {
	if err := f.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (c *pageCache) init(start func(func()), flush func(*os.File) error) {
	c.start, c.flush, c.flushes = start, flush, make(chan struct{}, maxCalls)
	c.flushed.L, c.dirty = &c.mu, make(map[*cachedFile]int64)
}

// add counts bytes that were written to a file, and waits for the disk while the cache is full.
func (c *pageCache) add(f *cachedFile, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dirty[f] += bytes
	for c.unwritten += bytes; c.unwritten >= maxUnwritten; c.flushed.Wait() {
		if c.flushing == 0 {
			c.flushLargest()
		}
	}
}

// flushLargest begins to free half of the cache. If it freed less, paused uploads could keep nearly all of it, and
// an active one would wait for a flush after every few writes. The caller holds mu.
func (c *pageCache) flushLargest() {
	largestFirst := func(a, b *cachedFile) int { return cmp.Compare(c.dirty[b], c.dirty[a]) }
	for _, f := range slices.SortedFunc(maps.Keys(c.dirty), largestFirst) {
		if c.unwritten-c.flushing <= maxUnwritten/2 {
			return
		}
		bytes := c.dirty[f]
		delete(c.dirty, f)
		c.flushing += bytes
		c.start(func() { c.flushFile(f, bytes) })
	}
}

func (c *pageCache) flushFile(f *cachedFile, bytes int64) {
	c.flushes <- struct{}{}
	if err := c.flush(f.File); err != nil {
		f.failure.Store(&err)
	}
	<-c.flushes

	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushing -= bytes
	c.unwritten -= bytes
	c.flushed.Broadcast()
}

// forget drops the count of a file that is about to be closed.
func (c *pageCache) forget(f *cachedFile) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unwritten -= c.dirty[f]
	delete(c.dirty, f)
	c.flushed.Broadcast()
}
