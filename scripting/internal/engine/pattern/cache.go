package pattern

import (
	"strings"
	"sync"
)

// A Cache compiles the patterns of one script. It is safe for concurrent use.
type Cache struct {
	mu       sync.RWMutex
	literals map[key]*Pattern
	computed map[key]*Pattern
	size     int // of the computed ones, in instructions
}

type key struct{ source, flags string }

// A script may compute a new pattern for each request, so those are forgotten when they take a few megabytes.
const (
	maxComputed = 1 << 15 // instructions
	entrySize   = 16      // what a pattern takes beside its instructions
)

// NewCache returns an empty cache.
func NewCache() *Cache {
	return &Cache{literals: make(map[key]*Pattern), computed: make(map[key]*Pattern)}
}

// Literal returns a pattern that is written in the code, and keeps it.
func (c *Cache) Literal(source, flags string) (*Pattern, error) {
	return c.load(key{source, flags}, func(k key, p *Pattern) { c.literals[k] = p })
}

// Computed returns a pattern that a script has made from a string.
func (c *Cache) Computed(source, flags string) (*Pattern, error) {
	return c.load(key{source, flags}, func(k key, p *Pattern) {
		size := entrySize + len(source)
		if p.linear != nil {
			size = max(size, p.linear.cost)
		}
		if c.size += size; c.size > maxComputed {
			clear(c.computed)
			c.size = size
		}
		c.computed[k] = p
	})
}

func (c *Cache) load(k key, store func(key, *Pattern)) (*Pattern, error) {
	if p := c.find(k); p != nil {
		return p, nil
	}
	k = key{strings.Clone(k.source), strings.Clone(k.flags)} // they may be parts of a large body
	p, err := compile(k.source, k.flags)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	store(k, p)
	return p, nil
}

func (c *Cache) find(k key) *Pattern {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if p := c.literals[k]; p != nil {
		return p
	}
	return c.computed[k]
}
