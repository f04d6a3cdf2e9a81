// Package throttle limits how often equal messages are logged. Where there is only one message,
// [golang.org/x/time/rate.Sometimes] is enough.
package throttle

import (
	"maps"
	"sync"
	"time"
)

const (
	// MaxKeys limits the number of different messages within an interval, because clients can
	// cause any number. Further ones are not logged.
	MaxKeys = 1024

	maxKey = 256 // bytes of a key that count
)

// Messages remembers which messages were logged. Its methods can be called concurrently.
type Messages struct {
	interval time.Duration

	mu     sync.Mutex // guards the fields below
	logged map[string]message
	tidied time.Time // when expired messages were last forgotten
}

type message struct {
	last    time.Time // zero: it is never logged again
	skipped int       // since then
}

// New returns Messages that may be logged again after interval.
func New(interval time.Duration) *Messages {
	return &Messages{interval: interval, logged: make(map[string]message)}
}

// First reports whether a message is the first one with this key.
func (m *Messages) First(key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	key = key[:min(len(key), maxKey)]
	if _, known := m.logged[key]; known || len(m.logged) >= MaxKeys {
		return false
	}
	m.logged[key] = message{}
	return true
}

// Due reports whether a message may be logged now, and how many with the same key were skipped
// since the last one.
func (m *Messages) Due(key string) (skipped int, due bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key, now := key[:min(len(key), maxKey)], time.Now()
	before, known := m.logged[key]
	switch {
	case known && now.Sub(before.last) < m.interval:
		before.skipped++
		m.logged[key] = before
		return 0, false
	case !known && !m.makeRoom(now):
		return 0, false
	}
	m.logged[key] = message{last: now}
	return before.skipped, true
}

// makeRoom reports whether there is room for another key. If need be, it forgets messages that may
// be logged again, but not for every message of a flood.
func (m *Messages) makeRoom(now time.Time) bool {
	if len(m.logged) >= MaxKeys && now.Sub(m.tidied) >= m.interval/10 {
		m.tidied = now
		maps.DeleteFunc(m.logged, func(_ string, was message) bool { return !was.last.IsZero() && now.Sub(was.last) >= m.interval })
	}
	return len(m.logged) < MaxKeys
}
