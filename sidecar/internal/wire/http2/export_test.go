package http2

import "time"

// AllowSilence sets how long a backend may be silent before an abandoned stream retires its session.
func (s *Session) AllowSilence(limit time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alive.retireAfter = limit
}
