package demo

import (
	"fmt"
	"sync"
	"time"
)

// failover measures how long each sidecar takes to stop using a backend that the demo
// broke.
type failover struct {
	mu       sync.Mutex          // guards what follows
	failures map[string]*failure // by the backend's name
}

type failure struct {
	at         time.Time
	first      string // the sidecar that detected it first
	firstAt    time.Time
	detectedBy map[string]bool // sidecars
}

func newFailover() *failover { return &failover{failures: make(map[string]*failure)} }

func (f *failover) failed(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failures[name] = &failure{at: time.Now(), detectedBy: make(map[string]bool)}
}

func (f *failover) revived(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.failures, name)
}

// detected returns how long the sidecar took to stop using a broken backend, or "" if the
// backend is not broken or this was reported before.
func (f *failover) detected(sidecar, name string, at time.Time) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := f.failures[name]
	if b == nil || b.detectedBy[sidecar] {
		return ""
	}
	b.detectedBy[sidecar] = true
	if b.first == "" {
		b.first, b.firstAt = sidecar, at
		return fmt.Sprintf(", after %s", milliseconds(at.Sub(b.at)))
	}
	return fmt.Sprintf(", %s after %s", milliseconds(at.Sub(b.firstAt)), b.first)
}

func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%.1f ms", float64(d.Microseconds())/1000)
}
