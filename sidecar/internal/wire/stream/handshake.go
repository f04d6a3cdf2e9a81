package stream

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"
)

// TLSState returns the result of the TLS handshake; ok is false if the connection carries
// cleartext.
func (c *Conn) TLSState() (state tls.ConnectionState, ok bool) {
	if over := c.polledTLS(); over != nil {
		return over.ConnectionState(), true
	}
	if t, isNet := c.transport.(*netConn); isNet {
		if secure, isTLS := t.net.(*tls.Conn); isTLS {
			return secure.ConnectionState(), true
		}
	}
	return tls.ConnectionState{}, false
}

// Handshake performs the TLS handshake of a connection from ListenTLS within limit,
// beginning with the bytes that were read and not used. Until it is done the connection
// counts as idle: StopIdle and Evict close it. It returns the connection to continue with,
// which replaces c.
func (c *Conn) Handshake(limit time.Duration, config *tls.Config) (*Conn, tls.ConnectionState, error) {
	t := c.transport.(*netConn)
	ticket := &lateTicket{Conn: t.net}
	over := tls.Server(c.loop.newWire(c.withUnread(ticket), ticket), config)
	t.net = over
	state, err := t.handshake(over, t.deadline(millis(limit)))
	ticket.settled = true
	if err == nil && state.Version >= tls.VersionTLS13 {
		// The client has sent the last message. Without TCP_NODELAY it holds its request back until that is acknowledged.
		acknowledge(t.raw)
	}
	if err != nil || c.loop.poller == nil {
		return c, state, err
	}
	return t.moveToPoller(over), state, nil
}

// withUnread returns nc with the unused bytes of c in front.
func (c *Conn) withUnread(nc net.Conn) net.Conn {
	if len(c.Bytes()) == 0 {
		return nc
	}
	first := bytes.Clone(c.Bytes())
	c.Advance(len(first))
	c.dropBuffer()
	return &readAhead{nc, first}
}

// readAhead is a connection from which some bytes were already read.
type readAhead struct {
	net.Conn
	first []byte
}

// NetConn returns the underlying connection.
func (r *readAhead) NetConn() net.Conn { return innermost(r.Conn) }

func (r *readAhead) Read(p []byte) (int, error) {
	if len(r.first) == 0 {
		return r.Conn.Read(p)
	}
	n := copy(p, r.first)
	r.first = r.first[n:]
	return n, nil
}

func (t *netConn) handshake(secure *tls.Conn, by int64) (tls.ConnectionState, error) {
	t.idle()
	t.setDeadline(&t.readBy, by)
	t.reading.begin()
	err := t.readInterrupted(by)
	if err == nil {
		err = secure.Handshake()
	}
	t.reading.end(t.net.SetReadDeadline)
	t.readBy.Store(0)
	if !t.owner.CompareAndSwap(ownerIdle, ownerTask) {
		return tls.ConnectionState{}, ErrStopped
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if why := t.readInterrupted(by); why != nil {
			err = why
		}
	}
	return secure.ConnectionState(), err
}
