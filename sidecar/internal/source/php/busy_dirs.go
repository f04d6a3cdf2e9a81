package php

import (
	"sync"
	"time"
)

// A directory that busyLookups have found public within one busyPeriod counts as public for the rest of it.
const (
	busyLookups = 8
	busyPeriod  = 100 * time.Millisecond
)

// busyDirs saves the lookups of .htaccess under load, where they would add a third to the cost of a request. For other
// directories, a change applies at once.
type busyDirs struct {
	mu      sync.Mutex
	since   time.Time
	lookups map[string]int
}

func (b *busyDirs) isPublic(dir string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.since) >= busyPeriod {
		b.since, b.lookups = time.Now(), make(map[string]int)
	}
	return b.lookups[dir] >= busyLookups
}

// notePublic counts a lookup that has followed isPublic.
func (b *busyDirs) notePublic(dir string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lookups[dir]++
}
