package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// netConn is the transport over a net.Conn: for TLS, and for systems other than Linux.
// Each read blocks a goroutine, which is woken by a deadline in the past.
type netConn struct {
	Conn
	net              net.Conn // carries our bytes; a handshake replaces it
	raw              net.Conn // the connection below TLS, used for deadlines and by other goroutines
	reading, writing call
	watchResult      chan error // result of the current watch
	gone             func(*Conn)
	peek             peek
	hangUp           *peek // created by the first call of hungUp
}

// call is a Read or Write of a net.Conn that another goroutine can end, by a deadline in
// the past. The deadline is set only during the call and removed when the call returns: a
// leftover one would fail the next call, and break a TLS connection for good.
type call struct {
	mu             sync.Mutex // guards running and woken
	running, woken bool
}

func (c *call) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = true
}

// wake ends the call if it is running and reason is still true.
func (c *call) wake(setDeadline func(time.Time) error, reason func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running && !c.woken && reason() {
		c.woken = true
		_ = setDeadline(past())
	}
}

func (c *call) end(setDeadline func(time.Time) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.woken {
		_ = setDeadline(time.Time{})
	}
	c.running, c.woken = false, false
}

// past returns a time that, as a deadline, has expired.
func past() time.Time { return time.Unix(1, 0) }

// AdoptNet adds nc to the loop's connections.
func (l *Loop) AdoptNet(nc net.Conn) *Conn {
	t := &netConn{loop: l, net: nc, raw: innermost(nc)}
	t.transport = t
	l.add(&t.Conn)
	return &t.Conn
}

// read does not time out while the kernel has input: a net.Conn checks its deadline before it reads.
func (t *netConn) read(p []byte, other *Conn) (int, error) {
	n, err := t.readUntil(t.deadline(t.readLimit), p, other)
	if err != ErrTimeout { //nolint:errorlint // never wrapped
		return n, err
	}
	if t.peek.prepare(t.raw); t.peek.noInput() {
		return 0, err
	}
	return t.readUntil(t.deadline(tickMillis), p, other)
}

func (t *netConn) readUntil(by int64, p []byte, other *Conn) (int, error) {
	for {
		n, seen, err := t.tryRead(p, other, by)
		switch {
		case n > 0:
			return n, nil
		case err == nil:
			return 0, io.ErrNoProgress
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		case seen != nil:
			return 0, seen
		}
		if err := t.readInterrupted(by); err != nil {
			return 0, err
		}
		// The wake-up was meant for an earlier wait.
	}
}

// readNow asks the kernel first. With TLS it reads nothing: the input may be less than a
// record, and the read would block.
func (t *netConn) readNow(p []byte) (int, error) {
	if _, ok := t.net.(*tls.Conn); ok {
		return 0, nil
	}
	t.peek.prepare(t.raw)
	if t.peek.noInput() {
		return 0, nil
	}
	n, err := t.receive(p)
	if n > 0 {
		return n, nil
	}
	return 0, err
}

// tryRead reads once. seen is what the watch on other reports.
func (t *netConn) tryRead(p []byte, other *Conn, by int64) (n int, seen, err error) {
	t.setDeadline(&t.readBy, by)
	t.reading.begin()
	t.watch.arm(&t.Conn, other)
	// An interruption before the call began could not wake it.
	if err = t.readInterrupted(by); err == nil {
		n, err = t.receive(p)
	}
	seen = t.watch.disarm(other)
	t.reading.end(t.raw.SetReadDeadline)
	t.readBy.Store(0)
	return n, seen, err
}

func (t *netConn) receive(p []byte) (int, error) {
	n, err := t.net.Read(p)
	t.countInput(n)
	return n, err
}

// readInterrupted is interrupted, and also returns ErrStopped after StopIdle.
func (t *netConn) readInterrupted(by int64) error {
	if t.owner.Load() == ownerClosing {
		return ErrStopped
	}
	if t.takeExpiry() {
		return ErrTimeout
	}
	return t.interrupted(by)
}

// write writes in pieces, because the limit applies to a peer that accepts nothing, not to
// the whole write.
func (t *netConn) write(p []byte) error {
	for len(p) > 0 {
		by := t.deadline(t.writeLimit)
		n, err := t.tryWrite(p[:min(len(p), BodyBuffer)], by)
		t.countOutput(n)
		p = p[n:]
		switch {
		case err == nil:
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case t.halted():
			return ErrStopped
		case n == 0:
			return ErrTimeout
		}
	}
	return nil
}

// writeNow writes nothing, since a net.Conn cannot be asked whether it would have to wait.
func (*netConn) writeNow([]byte) (int, error) { return 0, nil }

func (t *netConn) tryWrite(p []byte, by int64) (int, error) {
	t.setDeadline(&t.writeBy, by)
	t.writing.begin()
	defer func() {
		t.writing.end(t.raw.SetWriteDeadline)
		t.writeBy.Store(0)
	}()
	if t.halted() {
		return 0, ErrStopped
	}
	return t.net.Write(p)
}

func (t *netConn) wakeRead() {
	// No check of the deadline: the watched connection may be the reason.
	t.reading.wake(t.raw.SetReadDeadline, func() bool { return true })
}

func (t *netConn) wakeWrite() {
	t.writing.wake(t.raw.SetWriteDeadline, func() bool { return t.interrupted(t.writeBy.Load()) != nil })
}

func (*netConn) signalsClose() bool { return false }

// maxReadAhead limits the bytes that are read ahead from a client that waits for a response.
// Once they are all waiting, a close by the client is noticed only after they are used.
const maxReadAhead = BodyBuffer

func (t *netConn) watchFor(waiting *Conn) {
	ended := make(chan error, 1)
	t.watchResult = ended
	t.loop.Go(func() { ended <- t.readAhead(waiting) })
}

func (t *netConn) unwatch() error {
	_ = t.raw.SetReadDeadline(past())
	seen := <-t.watchResult
	_ = t.raw.SetReadDeadline(time.Time{})
	return seen
}

// readAhead reads until the connection ends, and then wakes the one that watches it.
func (t *netConn) readAhead(waiting *Conn) error {
	c := &t.Conn
	for c.readErr == nil && c.w-c.r < maxReadAhead {
		c.grow(c.w - c.r + 1)
		n, err := t.receive(c.buf.B[c.w:])
		c.w += n
		switch {
		case err == nil:
		case errors.Is(err, os.ErrDeadlineExceeded):
			return nil
		default:
			c.readErr = err
		}
	}
	if c.readErr == nil {
		return nil
	}
	waiting.wake()
	if errors.Is(c.readErr, io.EOF) {
		return ErrHalfClosed
	}
	return ErrLost
}

// idle keeps the goroutine, which waits for the client in its next read. StopIdle finds it
// there.
func (t *netConn) idle() bool {
	t.beginIdle()
	t.owner.Store(ownerIdle)
	if t.endsWhenIdle() {
		t.owner.Store(ownerClosing)
		t.Stop()
	}
	return false
}

// first waits in a read, which a FIN or a reset ends, too.
func (t *netConn) first(p []byte) (int, error) { return t.read(p, nil) }

// evict ends the pending read; its goroutine then cleans up.
func (t *netConn) evict() bool {
	if !t.owner.CompareAndSwap(ownerIdle, ownerClosing) {
		return false
	}
	_ = t.raw.Close()
	return true
}

// park does not watch the connection; unpark checks it instead.
func (t *netConn) park(gone func(*Conn)) bool {
	t.gone = gone
	return t.readErr == nil
}

func (t *netConn) unpark() bool {
	if !t.peek.noInput() {
		t.gone(&t.Conn)
		return false
	}
	return true
}

// stillIdle relies on the check in unpark.
func (*netConn) stillIdle() bool { return true }

func (t *netConn) lost() bool { return hasFailed(t.raw) }

func (*netConn) ended() bool { return false }

func (t *netConn) hungUp() bool {
	if t.hangUp == nil {
		t.hangUp = new(peek)
	}
	return t.hangUp.hungUp(t.raw)
}

func (t *netConn) unread() (int, bool) {
	n, ok := unreadOf(t.raw)
	if _, isTLS := t.net.(*tls.Conn); isTLS {
		n += tlsBuffered
	}
	return n, ok
}

func (t *netConn) closeWrite() error {
	if half, ok := t.net.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return t.net.Close()
}

func (t *netConn) delivery() Delivery { return socketDelivery(t.raw) }

func (t *netConn) close() { _ = t.net.Close() }

func (t *netConn) abort() {
	if nc, ok := t.raw.(interface{ SetLinger(int) error }); ok {
		_ = nc.SetLinger(0)
	}
	_ = t.raw.Close() // without a TLS close_notify alert, which would mean a clean end
}

func (t *netConn) remote() netip.AddrPort { return addrPort(t.raw.RemoteAddr()) }

func (t *netConn) local() netip.AddrPort { return addrPort(t.raw.LocalAddr()) }

func addrPort(a net.Addr) netip.AddrPort {
	if tcp, ok := a.(*net.TCPAddr); ok {
		ap := tcp.AddrPort()
		return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
	}
	return netip.AddrPort{}
}

func innermost(nc net.Conn) net.Conn {
	for {
		over, ok := nc.(interface{ NetConn() net.Conn })
		if !ok {
			return nc
		}
		nc = over.NetConn()
	}
}

// dialNet connects within limit, including the TLS handshake if there is one.
func (d *Dialing) dialNet(limit time.Duration) (*Conn, error) {
	to := &d.to
	ctx, cancel := context.WithTimeout(d.loop.life, limit)
	defer cancel()
	nc, err := d.connectNet(ctx)
	if err != nil {
		return nil, err
	}
	d.connected.Store(true)
	if to.Preface != "" {
		if _, err := io.WriteString(nc, to.Preface); err != nil { // short enough for the empty send buffer
			return nil, errors.Join(err, nc.Close())
		}
	}
	if to.TLS != nil {
		secure := tls.Client(untrack(nc), to.TLS)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = nc.Close()
			return nil, &HandshakeError{err}
		}
		nc = secure
	}
	if c := d.loop.moveSocket(nc); c != nil {
		return c, nil
	}
	c := d.loop.AdoptNet(nc)
	c.transport.(*netConn).peek.prepare(nc)
	return c, nil
}

// HandshakeError is a failed TLS handshake on an established connection.
type HandshakeError struct{ Err error }

func (e *HandshakeError) Error() string { return "TLS handshake: " + e.Err.Error() }

func (e *HandshakeError) Unwrap() error { return e.Err }
