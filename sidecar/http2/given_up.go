package http2

import (
	"time"

	"outrider/sidecar/stream"
)

// givenUp notes requests to a backend that were given up while some of their bytes may still be on this
// host. RST_STREAM only follows those bytes, so a backend could carry such a request out long after a
// newer one. Only a reset of the connection withdraws it, and that ends all other streams. So the session
// watches the connection, and resets it if it does not respond, or when it ends anyway.
type givenUp struct {
	lastID uint32        // of the session when the last one was given up; 0 if there is none
	since  time.Duration // when the first one was, on the loop's clock
}

// givenUpCheck is the interval at which the kernel is asked about them.
const givenUpCheck = 100 * time.Millisecond

// answered notes a response to a stream, which shows that all earlier frames have arrived.
func (g *givenUp) answered(id uint32) {
	if id > g.lastID {
		g.lastID = 0
	}
}

// giveUp notes the end of a stream, and reports whether it leaves such a request. The caller holds mu.
func (s *Session) giveUp(st *Stream) bool {
	if !s.client || s.ended != nil || st.received || st.reset != nil || s.allArrived() {
		return false
	}
	if s.givenUp.lastID == 0 {
		s.givenUp.since = s.loop.Now()
	}
	s.givenUp.lastID = s.lastID
	return true
}

// allArrived reports whether the backend's host is known to have all frames. The caller holds mu.
func (s *Session) allArrived() bool {
	return stream.KnowsDelivery && s.out.size == 0 && !s.isDelivering()
}

// watchesGivenUp reports whether mustWithdraw has to be called from time to time. The caller holds mu.
func (s *Session) watchesGivenUp() bool { return stream.KnowsDelivery && s.givenUp.lastID != 0 }

// mustWithdraw reports whether the connection has to be reset for a request that was given up. Other
// streams are spared until the backend is unreachable. The caller holds mu.
func (s *Session) mustWithdraw() bool {
	if !s.watchesGivenUp() {
		return false
	}
	switch now := s.loop.Now(); {
	case s.allArrived():
		s.givenUp.lastID = 0
		return false
	case now-s.alive.heardAt < silentAfter:
		return false
	case len(s.open)+s.pending == 0 && now-s.givenUp.since >= silentAfter:
		return true
	}
	return s.conn.Unreachable()
}

// closeBackend closes the connection to a backend.
func (s *Session) closeBackend() {
	s.mu.Lock()
	withdraw := s.givenUp.lastID != 0
	s.mu.Unlock()
	if withdraw {
		s.conn.Abort()
	} else {
		s.conn.Close()
	}
}
