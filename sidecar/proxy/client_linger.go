package proxy

import (
	"time"

	"outrider/sidecar/internal/wire/stream"
)

// Servers such as Node and Express refuse an upload by an early response and read the rest
// away. A client that gets a reset instead of that time loses the response, and may repeat
// work that is done. So whatever a client still sends after its response is read, without a
// limit in bytes.
const (
	lingerTime   = 30 * time.Second // in all
	lingerSilent = 5 * time.Second  // without a byte

	// maxLingering limits the number of such clients, so that rejected clients never take
	// more memory than served ones.
	maxLingering = 256
)

// idleGap limits the time in which a client without an unfinished request must close its side.
const idleGap = 2 * time.Second

// linger sends a FIN, discards what the client still sends, and closes the connection. An
// immediate close would cause a reset, which can destroy the response before the client
// has read it (RFC 9112, 9.6). uploading tells that a request body is still arriving.
// The rejected clients of one cluster must not take the memory that is reserved for the others.
func (s *Server) linger(c *stream.Conn, uploading bool) {
	defer c.Close()
	defer s.lingering.Add(-1)
	if s.lingering.Add(1) > maxLingering || s.budget.ReserveIsLow() || c.CloseWrite() != nil {
		return
	}
	for p := newPatience(c, uploading); p.next(); {
		c.Advance(len(c.Bytes()))
		if c.Fill(stream.SmallBuffer, nil) != nil {
			return
		}
	}
}

// skipBody discards the rest of a request body whose response is complete. A client that
// has sent its whole body may reuse the connection, so closing it could lose the next
// request. It reports false if the rest does not arrive in time.
func (r *Request) skipBody() bool { return r.skipBodyWith(newPatience(r.conn, true)) }

func (r *Request) skipBodyWith(p patience) bool {
	s, c := r.server, r.conn
	defer s.lingering.Add(-1)
	if s.lingering.Add(1) > maxLingering {
		return false
	}
	for !r.body.Done() {
		_, n, err := r.nextBody()
		if err != nil {
			return false
		}
		c.Advance(n)
		r.summary.Received += int64(n)
		if n == 0 && (!p.next() || c.Fill(stream.BodyBuffer, nil) != nil) {
			return false
		}
	}
	return true
}

// patience limits the reads from a client that has its response.
type patience struct {
	conn   *stream.Conn
	until  time.Duration // until is on the loop's clock.
	silent time.Duration
}

func newPatience(c *stream.Conn, uploading bool) patience {
	if uploading {
		return patience{c, c.Loop().Now() + lingerTime, lingerSilent}
	}
	return patience{c, c.Loop().Now() + idleGap, idleGap}
}

// next sets the limit of the next read. It reports false if the time is up.
func (p patience) next() bool {
	left := p.until - p.conn.Loop().Now()
	p.conn.SetReadLimit(min(left, p.silent))
	return left > 0
}
