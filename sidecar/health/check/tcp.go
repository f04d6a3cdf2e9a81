package check

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/netaddr"
)

// maxGreeting limits how many bytes are searched for Expect.
const maxGreeting = 16 << 10

// ResponsePause is the silence after which a response may be complete.
const ResponsePause = 50 * time.Millisecond

// TCP checks that a connection can be made. If Send is set, it is written first; if
// Expect is set, it must appear in the first 16 KiB that the backend sends. Expect
// without Send waits for a greeting.
type TCP struct {
	Send, Expect string
	Preface      string // sent first, as on all connections to the backend
	Dialer       Dialer
	TLS          *tls.Config // for Send and Expect; nil means cleartext
	// Quiet leaves the handshake of a check that only connects unfinished, so that the server has nothing to
	// accept. It needs Linux, and has no effect on a Unix socket or with Dialer.Dial.
	Quiet bool
	// Patient keeps the sending side open when the response pauses for ResponsePause.
	Patient bool
}

// wrongResponse is the failure of a check whose response does not contain the expected text.
type wrongResponse struct{ Failure }

// IsWrongResponse reports whether a TCP check has failed because its response lacks the expected text.
func IsWrongResponse(err error) bool {
	_, wrong := errors.AsType[wrongResponse](err)
	return wrong
}

// Begin implements Beginner for checks that need no more than a connection.
func (c TCP) Begin(addr netaddr.Addr, allowed time.Duration) (rest Checker, err error) {
	if c.needsConn() {
		return c, nil
	}
	r := c.Dialer.race(addr, allowed)
	r.quiet = c.Quiet
	s, ended, err := r.begin()
	if !ended {
		return connecting{&r, s, allowed}, nil
	}
	if err == nil {
		s.close()
	}
	return nil, withReason(err, allowed)
}

// needsConn reports whether the check cannot do with a bare socket.
func (c TCP) needsConn() bool {
	return c.Send != "" || c.Expect != "" || c.Preface != "" || c.Dialer.Dial != nil
}

// connecting is the rest of a check that began without waiting.
type connecting struct {
	race    *race
	first   *socket
	allowed time.Duration
}

// Check waits for the connection.
func (c connecting) Check(ctx context.Context, _ netaddr.Addr) error {
	s, err := c.race.finish(ctx, c.first)
	if err == nil {
		s.close()
	}
	return withReason(err, c.allowed)
}

// Check makes one connection.
func (c TCP) Check(ctx context.Context, addr netaddr.Addr) error {
	if c.Quiet && !c.needsConn() {
		rest, err := c.Begin(addr, timeLeft(ctx))
		if rest == nil {
			return err
		}
		return rest.Check(ctx, addr)
	}
	return withConnection(ctx, c.Dialer, addr, c.Preface, func(conn net.Conn) error {
		if c.TLS == nil || c.Send == "" && c.Expect == "" {
			return c.exchange(conn)
		}
		encrypted, err := handshake(ctx, conn, c.TLS, addr)
		if err != nil {
			return err
		}
		defer func() { _ = encrypted.Close() }() // the result is already known
		return c.exchange(encrypted)
	})
}

func (c TCP) exchange(conn net.Conn) error {
	if c.Send != "" {
		if _, err := io.WriteString(conn, c.Send); err != nil {
			return err
		}
	}
	if c.Expect == "" {
		return nil
	}
	r := response{conn: conn, patient: c.Patient}
	defer r.stop()
	found, err := find(&r, c.Expect, maxGreeting)
	if found || err != nil && !errors.Is(err, io.EOF) && !r.began() {
		return err
	}
	reason := fmt.Sprintf("response does not contain %q", cause.Clipped(c.Expect, 40))
	if err == nil {
		reason += " in its first 16 KiB"
	}
	return wrongResponse{Failure{Reason: reason}}
}

// response reads a response of an unknown protocol, in which nothing marks the end. When the backend
// pauses, response closes the sending side of the connection. A server that waits for the next command
// then closes its side too, whereas most that are still working send the rest.
type response struct {
	patient bool // the sending side stays open
	conn    net.Conn
	paused  *time.Timer // nil before the first byte
}

func (r *response) Read(p []byte) (int, error) {
	n, err := r.conn.Read(p)
	switch {
	case n == 0:
	case r.began():
		r.paused.Reset(ResponsePause)
	default:
		r.paused = time.AfterFunc(ResponsePause, r.closeWrite)
	}
	return n, err
}

func (r *response) began() bool { return r.paused != nil }

func (r *response) closeWrite() {
	if half, ok := r.conn.(interface{ CloseWrite() error }); ok && !r.patient {
		_ = half.CloseWrite() // Read reports a broken connection
	}
}

func (r *response) stop() {
	if r.began() {
		r.paused.Stop()
	}
}
