package proxy

import (
	"sync"
	"time"

	"outrider/sidecar/cluster"
)

// longSilence is the time after which a backend seems to hang, although each of its calls is cancelled quickly.
const longSilence = 5 * time.Second

// silence measures for how long a backend has had calls cancelled, and has responded to none. Without it, a frozen
// server would fire no alert if its callers, such as a gateway, cancel within Limits.HalfClose.
type silence struct {
	mu        sync.Mutex    // guards the fields below
	began     bool          // A call has been cancelled before its response.
	since     time.Duration // The first since the last success was cancelled at this time, on the server's clock.
	successes int64         // The backend had this many then.
}

// noteCancelled records that a call to b was cancelled before its response.
func (s *silence) noteCancelled(b *cluster.Backend, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if successes := b.Counters().Successes.Load(); !s.began || successes != s.successes {
		s.began, s.since, s.successes = true, now, successes
	}
}

// isLong reports whether b has had no success since a call was cancelled, longSilence or more ago.
func (s *silence) isLong(b *cluster.Backend, now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.began && b.Counters().Successes.Load() == s.successes && now-s.since >= longSilence
}
