package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"outrider/sidecar/netaddr"
)

// Target is the address that Dial connects to, and how.
type Target struct {
	Addr    netaddr.Addr
	Preface string      // sent first, before a TLS handshake; a few hundred bytes at most
	TLS     *tls.Config // nil: cleartext
	// Connect makes the connection in place of Addr, before Preface and TLS; optional. It may block.
	Connect func(context.Context) (net.Conn, error)
}

// DialFunc connects like the DialContext of a net.Dialer.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Dialing is an attempt to connect. One goroutine at a time may wait for it; it continues
// when none does.
type Dialing struct {
	loop      *Loop
	to        Target
	connected atomic.Bool // the TCP connection exists

	conn *Conn // with the poller it is not connected yet
	err  error // why there is no conn
	by   int64 // with the poller: deadline on the loop's clock

	done chan struct{} // nil unless a goroutine connects; closed when it has set conn or err
}

// Dial begins to connect to a target. Within limit there is a result, including the TLS
// handshake if there is one. A connection to another host gets KeepAlive once it has been open for
// two to four seconds without being parked.
func (l *Loop) Dial(to Target, limit time.Duration) *Dialing {
	d := &Dialing{loop: l, to: to}
	if l.poller == nil || to.TLS != nil || to.Connect != nil {
		d.inBackground(limit, d.dialNet)
		return d
	}
	switch d.conn, d.err = l.poller.dial(to.Addr); {
	case d.err == nil:
		d.conn.SetWriteLimit(limit)
		d.by = d.conn.deadline(millis(limit))
	case errors.Is(d.err, syscall.EAGAIN):
		d.inBackground(limit, d.dialAgain)
	}
	return d
}

// inBackground connects in a goroutine. The task that waits for the result counts in Busy.
func (d *Dialing) inBackground(limit time.Duration, dial func(time.Duration) (*Conn, error)) {
	d.done = make(chan struct{})
	go func() {
		defer close(d.done)
		d.conn, d.err = dial(limit)
	}()
}

// queueRetry is the time between two attempts to connect to a Unix socket with a full accept
// queue. The kernel refuses such a connection at once, where one over TCP would wait.
const queueRetry = 5 * time.Millisecond

// dialAgain repeats the attempt until there is room in the accept queue.
func (d *Dialing) dialAgain(limit time.Duration) (*Conn, error) {
	ctx, cancel := context.WithTimeout(d.loop.life, limit)
	defer cancel()
	retry := time.NewTicker(queueRetry)
	defer retry.Stop()
	for {
		select {
		case <-retry.C:
		case <-ctx.Done():
			return nil, dialError(d.to.Addr, ctx.Err())
		}
		c, err := d.loop.poller.dial(d.to.Addr)
		switch {
		case err == nil:
			d.connected.Store(true)
			c.SetWriteLimit(limit)
			if d.to.Preface == "" {
				return c, nil
			}
			if err := c.Write([]byte(d.to.Preface)); err != nil {
				c.Close()
				return nil, dialError(d.to.Addr, err)
			}
			return c, nil
		case !errors.Is(err, syscall.EAGAIN):
			return nil, err
		}
	}
}

// connectNet connects to the target, and repeats the attempt like dialAgain.
func (d *Dialing) connectNet(ctx context.Context) (net.Conn, error) {
	if d.to.Connect != nil {
		return d.to.Connect(ctx)
	}
	dialer := net.Dialer{KeepAlive: -1} // see keepAliveIfRemote
	to := d.to.Addr.Net()
	if d.loop.dial != nil {
		return d.loop.dial(ctx, to.Network(), to.String())
	}
	for {
		nc, err := dialer.DialContext(ctx, to.Network(), to.String())
		if !errors.Is(err, syscall.EAGAIN) {
			return nc, err
		}
		select {
		case <-time.After(queueRetry):
		case <-ctx.Done():
			return nil, dialError(d.to.Addr, ctx.Err())
		}
	}
}

// Wait returns the connection, or why there is none; a failed handshake is a
// *HandshakeError. While the attempt continues, Wait returns ErrTimeout itself after
// patience, and ErrHalfClosed or ErrLost when client, which may be nil, has ended. It may read ahead
// from client.
func (d *Dialing) Wait(patience time.Duration, client *Conn) (*Conn, error) {
	wait := d.waitPolled
	if d.done != nil {
		wait = d.waitNet
	}
	c, err := wait(patience, client)
	if err == nil {
		c.keepAliveIfRemote()
	}
	return c, err
}

func (d *Dialing) waitPolled(patience time.Duration, client *Conn) (*Conn, error) {
	if d.err != nil {
		return nil, d.err
	}
	c := d.conn
	err := d.loop.poller.awaitConnected(c, min(d.by, c.deadline(millis(patience))), client)
	if err == ErrLost || err == ErrHalfClosed || err == ErrTimeout && c.interrupted(d.by) == nil { //nolint:errorlint // never wrapped
		return nil, err
	}
	if err == nil {
		d.connected.Store(true)
		if d.to.Preface == "" {
			return c, nil
		}
		err = c.Write([]byte(d.to.Preface))
	}
	if err != nil {
		c.Close()
		return nil, dialError(d.to.Addr, err)
	}
	return c, nil
}

func (d *Dialing) waitNet(patience time.Duration, client *Conn) (*Conn, error) {
	await := d.loop.Await
	if client != nil {
		await = client.Await
	}
	err := await(d.done, nil, patience)
	if err == ErrStopped { //nolint:errorlint // never wrapped
		<-d.done // the attempt is being cancelled
	}
	select {
	case <-d.done:
		return d.conn, d.err
	default:
		return nil, cmp.Or(err, ErrTimeout)
	}
}

// Connected reports whether the TCP connection exists. The TLS handshake may still be
// running.
func (d *Dialing) Connected() bool { return d.connected.Load() }

func dialError(addr netaddr.Addr, err error) error {
	to := addr.Net()
	return &net.OpError{Op: "dial", Net: to.Network(), Addr: to, Err: err}
}

// Listener accepts connections for a loop. It returns the errors of a net.Listener:
// net.ErrClosed after Close.
type Listener interface {
	Accept() (*Conn, error)
	Close() error
}

// Socket is a listening socket of the operating system, such as a *net.TCPListener or a
// *net.UnixListener.
type Socket interface {
	net.Listener
	syscall.Conn
	File() (*os.File, error)
}

// Shared is a listening socket that another process keeps open after this one ends.
// Connections in its accept queue are left to that process.
type Shared struct{ Socket }

// Listen takes ownership of ln. After Close, Accept first returns the connections that
// were in the accept queue, and then net.ErrClosed; those of a Shared listener stay in the
// queue.
func (l *Loop) Listen(ln net.Listener) (Listener, error) {
	if l.poller != nil {
		switch ln := ln.(type) {
		case Shared:
			return l.poller.listen(ln.Socket, true)
		case Socket:
			return l.poller.listen(ln, false)
		}
	}
	return l.netListener(ln), nil
}

// ListenTLS is Listen for connections that call Handshake. Until then they carry
// cleartext.
func (l *Loop) ListenTLS(ln net.Listener) Listener { return l.netListener(ln) }

func (l *Loop) netListener(ln net.Listener) Listener { return &netListener{Listener: ln, loop: l} }

type netListener struct {
	net.Listener
	loop *Loop

	mu      sync.Mutex // guards closed and pending
	closed  bool
	pending []net.Conn // accept queue at the time of Close
}

// Close implements Listener.
func (n *netListener) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	n.pending = append(n.pending, acceptPendingNet(n.Listener)...)
	return n.Listener.Close()
}

// Accept implements Listener.
func (n *netListener) Accept() (*Conn, error) {
	nc, err := n.Listener.Accept()
	if err != nil {
		if nc, err = n.nextPending(err); err != nil {
			return nil, err
		}
	}
	return n.loop.AdoptNet(nc), nil
}

// nextPending returns the next connection that was in the accept queue when the listener
// was closed. If the listener is open it returns err, the error of Accept.
func (n *netListener) nextPending(err error) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case !n.closed:
		return nil, err
	case len(n.pending) == 0:
		return nil, net.ErrClosed
	}
	nc := n.pending[0]
	n.pending = n.pending[1:]
	return nc, nil
}
