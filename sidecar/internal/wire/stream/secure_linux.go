//go:build !portable

package stream

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"
	"time"
)

// secure is the TLS layer of a connection in the poller. Instead of waiting for input, its wire
// reports a temporary error, after which crypto/tls continues where it was. So an idle
// connection needs no goroutine, as in cleartext.
type secure struct {
	tls *tls.Conn
	// drained reports that the last read has used all complete records. Otherwise there may be
	// input that no event will report. It belongs to the task that reads.
	drained bool
}

// errWouldBlock is the temporary error of a wire without input.
var errWouldBlock = error(timeoutError{})

// read holds back an error that comes with bytes, as the closing alert of TLS 1.2 does. crypto/tls
// returns it again.
func (s *secure) read(p []byte) (int, error) {
	n, err := s.tls.Read(p)
	s.drained = err == errWouldBlock //nolint:errorlint // never wrapped
	if n > 0 || s.drained {
		return n, nil
	}
	return n, err
}

// watchFor and unwatch also notice the alert by which a TLS client ends its data without a FIN:
// they read ahead, since the input may hold it already.
func (t *polled) watchFor(waiting *Conn) {
	t.signals.watchFor(waiting) // first, so that input is either read here or wakes waiting
	if t.secure != nil && (!t.secure.drained || t.flags.Load()&readable != 0) {
		t.readAhead()
		if t.ended() {
			waiting.wake()
		}
	}
}

func (t *polled) unwatch() error {
	if t.secure != nil && t.flags.Load()&readable != 0 {
		t.readAhead()
	}
	return t.signals.unwatch()
}

// readAhead reads what has arrived, up to maxReadAhead, and notes the end of the data.
func (t *polled) readAhead() {
	c := &t.Conn
	for c.readErr == nil && c.w-c.r < maxReadAhead {
		c.grow(c.w - c.r + 1)
		n, err := t.secure.read(c.buf.B[c.w:])
		switch c.w += n; {
		case errors.Is(err, io.EOF):
			c.readErr = err
			t.flags.Or(finished)
		case err != nil:
			c.readErr = err
			t.flags.Or(broken)
		case n == 0:
			c.ReleaseBuffer()
			return
		}
	}
}

// drain reads what has arrived, and reports whether that was nothing.
func (t *polled) drain() bool {
	if t.FillNow(TinyBuffer) || t.readErr != nil {
		t.readBy.Store(0) // the idle time is over
		return false
	}
	t.ReleaseBuffer()
	return t.secure.drained
}

func (s *secure) write(p []byte) error {
	_, err := s.tls.Write(p)
	return err
}

// wire carries the records of a TLS connection: over a net.Conn during the handshake, and over
// the poller after it.
type wire struct {
	net.Conn
	polled *polled
	ticket *lateTicket // below Conn
	ending bool        // only what needs no waiting is still written
}

// NetConn returns the underlying connection during the handshake.
func (w *wire) NetConn() net.Conn { return innermost(w.Conn) }

func (w *wire) Read(p []byte) (int, error) {
	if w.polled == nil {
		return w.Conn.Read(p)
	}
	n, err := w.polled.tryRaw(storage{memory: p})
	if n == 0 && err == nil {
		err = errWouldBlock
	}
	return n, err
}

func (w *wire) Write(p []byte) (int, error) {
	if w.polled == nil {
		return w.Conn.Write(p)
	}
	return w.ticket.writeAfterTicket(w.writePolled, p)
}

func (w *wire) writePolled(p []byte) (int, error) {
	if w.ending {
		return w.polled.writeRawNow(p)
	}
	v := storage{memory: p}
	err := w.polled.writeFrom(&v)
	return len(p) - v.remaining(), err
}

// SetWriteDeadline is called by crypto/tls only before it sends its last alert.
func (w *wire) SetWriteDeadline(at time.Time) error {
	if w.polled == nil {
		return w.Conn.SetWriteDeadline(at)
	}
	w.ending = true
	return nil
}

func (w *wire) Close() error {
	if w.polled == nil {
		return w.Conn.Close()
	}
	return nil // the transport closes the descriptor
}

// polledTLS returns the TLS layer of a connection in the poller; nil if there is none.
func (c *Conn) polledTLS() *tls.Conn {
	if t, ok := c.transport.(*polled); ok && t.secure != nil {
		return t.secure.tls
	}
	return nil
}

// newWire returns the connection for the handshake of a server.
func (l *Loop) newWire(nc net.Conn, ticket *lateTicket) net.Conn {
	if l.poller == nil {
		return nc
	}
	return &wire{Conn: nc, ticket: ticket}
}

// moveToPoller continues with a connection in the poller after its TLS handshake. It returns t
// itself if that is not possible.
func (t *netConn) moveToPoller(over *tls.Conn) *Conn {
	w, ok := over.NetConn().(*wire)
	sc, isSocket := t.raw.(syscall.Conn)
	if rest, ahead := t.unreadWire(w); !ok || !isSocket || ahead && len(rest) > 0 {
		return &t.Conn
	}
	fd, ok := duplicate(sc)
	if !ok {
		return &t.Conn
	}
	p := t.loop.poller
	moved := &polled{loop: t.loop, fd: fd, generation: p.generation.Add(1), peer: t.remote(), secure: &secure{tls: over}}
	moved.transport = moved
	if p.register(moved) != nil {
		closeFD(fd)
		return &t.Conn
	}
	w.polled = moved
	t.loop.add(&moved.Conn)
	if t.loop.remove(&t.Conn) {
		_ = t.raw.Close() // the duplicate stays open
	}
	return &moved.Conn
}

// unreadWire returns the bytes in front of the handshake that were not used.
func (*netConn) unreadWire(w *wire) (rest []byte, ahead bool) {
	if w == nil {
		return nil, false
	}
	first, ahead := w.Conn.(*readAhead)
	if !ahead {
		return nil, false
	}
	return first.first, true
}
