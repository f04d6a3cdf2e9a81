package compress

import (
	"io"
	"sync"
	"time"
)

const (
	// agingPeriod is the number of requests after which all counts are halved. Files whose count reaches
	// zero are forgotten unless they have a result, which bounds the entries.
	agingPeriod = 2048

	// payback is a number of requests that together cost more than compressing their file well. A file
	// needs that many for each eviction or further attempt, so a site that does not fit wastes little work.
	payback = 32

	// staleAfter is the time without a request after which a result loses its popularity, as those of
	// a site's previous deployment do.
	staleAfter = time.Minute

	// unusedAfter is the time without a request after which a file is forgotten.
	unusedAfter = 5 * time.Minute

	// maxJobs limits the files that are open while they wait to be compressed.
	maxJobs = 32

	// bestRatio estimates the size of a result before the first attempt. It is optimistic, so that a file
	// is tried if it may fit.
	bestRatio = 8
)

// Key identifies the content of a file.
type Key interface {
	comparable
	Size() int64
}

// File is the file that a request is about to send.
type File interface {
	// Reopen returns the content, for another goroutine. It must not block.
	Reopen() (io.ReadCloser, error)
	// Path returns the name that stays the same when the file is replaced.
	Path() string
}

// Account is the memory limit that a Cache shares with others. Any goroutine may call it.
type Account interface {
	Reserve(bytes int64) bool
	Release(bytes int64)
}

// Cache keeps the compressed content of files that are requested repeatedly. It compresses them in the
// background, one at a time. When it is full, a file displaces only those that are far less popular.
// Any goroutine may use it.
type Cache[K Key] struct {
	builder builder

	// mu guards the rest, the entries, and the users of each result.
	mu      sync.Mutex
	entries map[K]*entry
	// latest has the key of the entry that each path has brought in.
	latest map[string]K
	// used counts the bytes of all results, including evicted ones that are still being sent.
	used int64
	// requests counts the calls of Get, and jobs the entries that are pending.
	requests, jobs int
}

// entry holds the popularity and the result of one file.
type entry struct {
	path string
	// hits counts the recent requests, and lastHit is the time of the last one.
	hits    int
	lastHit time.Time
	// size is the memory that the result takes, or is expected to take.
	size int64
	// result is nil unless the file is cached.
	result *Result
	// pending is set while a job exists for the file, and tried once there has been one.
	pending, tried bool
	// forgotten is set when the entry has left the cache, so that a job keeps no result.
	forgotten bool
}

// NewCache returns a cache that keeps nothing until SetLimit is called.
func NewCache[K Key](account Account) *Cache[K] {
	return &Cache[K]{builder: builder{account: account}, entries: make(map[K]*entry), latest: make(map[string]K)}
}

// SetLimit sets the memory for results, in bytes, and evicts what exceeds it. Zero also ends all jobs at
// their next step. It does not wait for them, since nothing can interrupt a read from a disk that hangs.
func (c *Cache[K]) SetLimit(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.builder.limit.Store(bytes)
	for _, e := range c.entries {
		if e.result != nil && c.free() < 0 {
			c.evict(e)
		}
	}
}

// Get counts a request, and returns the result for its file, which the caller has to Release. If there is
// none, it returns nil at once, and may start to compress the file for later requests.
func (c *Cache[K]) Get(key K, file File, now time.Time) *Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests++; c.requests%agingPeriod == 0 {
		c.age()
	}
	e := c.entries[key]
	if e == nil {
		e = c.add(key, file.Path())
	}
	e.hits, e.lastHit = e.hits+1, now
	if e.result != nil {
		e.result.users++
		return e.result
	}
	if c.deservesJob(e) {
		if content, err := file.Reopen(); err == nil {
			e.pending, e.tried, c.jobs = true, true, c.jobs+1
			go c.runJob(e, content)
		}
	}
	return nil
}

// Release ends the use of a result.
func (c *Cache[K]) Release(r *Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.release(r)
}

// Expire forgets the files that have had no request for unusedAfter.
func (c *Cache[K]) Expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		if now.Sub(e.lastHit) >= unusedAfter {
			c.forget(key)
		}
	}
}

// add returns a new entry, which replaces that of an earlier file with this path.
func (c *Cache[K]) add(key K, path string) *entry {
	if earlier, ok := c.latest[path]; ok {
		c.forget(earlier)
	}
	e := &entry{path: path, size: overhead + key.Size()/bestRatio}
	c.entries[key], c.latest[path] = e, key
	return e
}

func (c *Cache[K]) forget(key K) {
	e := c.entries[key]
	if e.forgotten = true; e.result != nil {
		c.evict(e)
	}
	delete(c.entries, key)
	delete(c.latest, e.path)
}

func (c *Cache[K]) age() {
	for key, e := range c.entries {
		if e.hits /= 2; e.hits == 0 && e.result == nil && !e.pending {
			c.forget(key)
		}
	}
}

func (c *Cache[K]) deservesJob(e *entry) bool {
	switch {
	case e.hits < 2 || e.pending || c.jobs == maxJobs:
		return false
	case e.hits%payback == 0:
		_, fits := c.victims(e)
		return fits
	}
	// The estimate may be far too low. Without the margin, every file would be tried for the last bit of room.
	return !e.tried && min(e.size*bestRatio, max(e.size, c.builder.limit.Load()/2)) <= c.free()
}

// victims returns the entries that have to give way to e, and false if there are not enough.
func (c *Cache[K]) victims(e *entry) (victims []*entry, fits bool) {
	missing := e.size - c.free()
	for _, other := range c.entries {
		if missing <= 0 || e.hits < payback || e.size > c.builder.limit.Load() {
			break
		}
		if other.result != nil && (e.hits >= 2*other.hits+payback || e.lastHit.Sub(other.lastHit) >= staleAfter) {
			victims, missing = append(victims, other), missing-other.size
		}
	}
	return victims, missing <= 0
}

// runJob compresses the file of e, and keeps the result if there is room.
func (c *Cache[K]) runJob(e *entry, content io.ReadCloser) {
	r, complete := c.builder.build(content)
	_ = content.Close()

	c.mu.Lock()
	defer c.mu.Unlock()
	e.pending, e.size, c.jobs = false, max(e.size, r.size), c.jobs-1
	if complete = complete && !e.forgotten; complete {
		e.size = r.size
		c.makeRoom(e)
	}
	if !complete || e.size > c.free() {
		c.builder.account.Release(r.size)
		return
	}
	e.result, r.users, c.used = r, 1, c.used+r.size
}

// makeRoom evicts the victims of e. Those that are still being sent free their memory only later.
func (c *Cache[K]) makeRoom(e *entry) {
	if victims, fits := c.victims(e); fits {
		for _, victim := range victims {
			c.evict(victim)
		}
	}
}

func (c *Cache[K]) free() int64 { return c.builder.limit.Load() - c.used }

func (c *Cache[K]) evict(e *entry) {
	c.release(e.result)
	e.result, e.hits = nil, 0
}

func (c *Cache[K]) release(r *Result) {
	if r.users--; r.users == 0 {
		c.used -= r.size
		c.builder.account.Release(r.size)
	}
}
