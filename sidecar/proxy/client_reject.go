package proxy

import (
	"sync"
	"time"

	"outrider/sidecar/internal/wire/stream"
)

// reject refuses a connection whose request was not read, in the protocol of its listener.
func (s *Server) reject(conn *stream.Conn, l *Listener, fault *Fault) {
	switch {
	case l.usesTLS():
		s.rejectTLS(conn)
	case l.isTCP():
		conn.Abort()
	default:
		s.rejected.add(conn, s.faultResponse(fault))
	}
}

// internalError is a TLS record with the fatal alert internal_error (RFC 8446, 6.2).
const internalError = "\x15\x03\x03\x00\x02\x02\x50"

// rejectTLS closes a TLS connection for lack of memory. It sends an alert instead of a
// 503, because the handshake that a 503 needs is what costs most.
func (s *Server) rejectTLS(conn *stream.Conn) { s.rejected.add(conn, []byte(internalError)) }

// rejected keeps new connections open for a moment after their refusal. An immediate close would cause a reset when
// the request arrives, which can destroy the response (RFC 9112, 9.6). Unlike linger, this needs no goroutine.
type rejected struct {
	mu    sync.Mutex
	conns []rejectedConn // the oldest is first
}

type rejectedConn struct {
	*stream.Conn
	at time.Duration // on the loop's clock
}

// maxRejected limits those connections, each of which may have a full receive buffer.
const maxRejected = 32

// add sends the refusal and a FIN. That does not block, because nothing was written before.
func (r *rejected) add(conn *stream.Conn, refusal []byte) {
	conn.SetWriteLimit(time.Second)
	if conn.Write(refusal) != nil || conn.CloseWrite() != nil {
		conn.Close()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conns = append(r.conns, rejectedConn{conn, conn.Loop().Now()}); len(r.conns) > maxRejected {
		r.closeOldest()
	}
}

// closeUntil closes the connections that were refused up to a time on the loop's clock.
func (r *rejected) closeUntil(until time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.conns) > 0 && r.conns[0].at <= until {
		r.closeOldest()
	}
}

func (r *rejected) closeOldest() {
	c := r.conns[0]
	r.conns[0], r.conns = rejectedConn{}, r.conns[1:]
	c.FillNow(stream.BodyBuffer) // unread input would turn the close into a reset
	c.Close()
}
