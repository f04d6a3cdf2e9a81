package http2

import (
	"encoding/binary"
	"time"
)

// liveness tells a peer that is gone from one that is slow. Clients get a PING. Backends get one only
// with Options.Ping, because gRPC servers close connections for that: others are judged by their
// requests. Times are on the loop's clock.
type liveness struct {
	every       time.Duration // Options.Ping
	retireAfter time.Duration // silentAfter, except in tests

	heardAt  time.Duration // when the last bytes arrived
	askedAt  time.Duration // when the first PING or request since then was sent
	awaiting bool          // there is one

	sent, confirmed uint64 // bytes of DATA; of these, those before the last PING that was answered
	ahead           uint64 // unconfirmed bytes before the last PING
}

const (
	// pingAfter is the time without a frame after which a client with open streams gets a PING,
	// and pingTimeout the time that it has to answer once it has read what precedes it.
	pingAfter   = 30 * time.Second
	pingTimeout = 15 * time.Second

	// The socket buffers of both sides may hold maxBuffered bytes, which a client reads at
	// slowestRead bytes per second or more. It has no need to send anything meanwhile.
	maxBuffered = 16 << 20
	slowestRead = 4 << 10

	// longDownload is the number of unconfirmed bytes with which a connection is not idle. Closing it
	// would answer the client's next WINDOW_UPDATE with a reset, which discards them.
	longDownload = 256 << 10

	// silentAfter is the time without any frame after which a request that is given up retires its
	// session.
	silentAfter = time.Second
)

func (l *liveness) heard(now time.Duration) { l.heardAt, l.awaiting = now, false }

func (l *liveness) ask(now time.Duration) {
	if !l.awaiting {
		l.askedAt, l.awaiting = now, true
	}
}

// silentFor reports whether the peer has left a PING or a request unanswered for this long.
func (l *liveness) silentFor(limit, now time.Duration) bool {
	return l.awaiting && now-l.askedAt >= limit
}

// ping returns the payload of a PING.
func (l *liveness) ping(now time.Duration) []byte {
	l.ask(now)
	l.ahead = min(l.sent-l.confirmed, maxBuffered)
	return binary.BigEndian.AppendUint64(nil, l.sent)
}

func (l *liveness) pong(payload []byte) { l.confirmed = min(l.sent, binary.BigEndian.Uint64(payload)) }

func (l *liveness) pingOverdue(now time.Duration) bool {
	return l.silentFor(pingTimeout+time.Duration(l.ahead/slowestRead)*time.Second, now)
}

// inUse reports whether streams are open, or a client may still be reading one. The caller holds mu.
func (s *Session) inUse() bool {
	return len(s.open)+s.pending > 0 || !s.client && !s.leaving && s.alive.sent-s.alive.confirmed > longDownload
}

// backendPings is the number of Options.Ping that a backend has to answer a PING.
const backendPings = 2

// isDead reports whether the peer has not answered a PING in time, and sends one if it is time. The
// caller holds mu.
func (s *Session) isDead() bool {
	now := s.loop.Now()
	switch {
	case s.client && s.alive.every == 0:
	case s.client && now-s.alive.heardAt < s.alive.every:
	case s.client && s.alive.awaiting:
		return s.alive.silentFor(backendPings*s.alive.every, now)
	case s.client:
		s.out.frame(pingFrame, 0, 0, s.alive.ping(now)...)
	case s.alive.awaiting:
		return s.alive.pingOverdue(now) && !s.host.KeepsPause()
	case len(s.open) == 0 || now-s.alive.heardAt >= pingAfter:
		s.out.frame(pingFrame, 0, 0, s.alive.ping(now)...)
	}
	return false
}
