package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"outrider/sidecar/cause"
	"outrider/sidecar/netaddr"
)

// maxGreeting limits how many bytes are searched for Expect.
const maxGreeting = 16 << 10

// TCP checks that a connection can be made. If Send is set, it is written first; if
// Expect is set, it must appear in the first 16 KiB that the backend sends. Expect
// without Send waits for a greeting.
type TCP struct {
	Send, Expect string
	Preface      string // sent first, as on all connections to the backend
	Dialer       Dialer
}

// begin implements beginner for checks that need no more than a connection.
func (c TCP) begin(addr netaddr.Addr, allowed time.Duration) (rest Checker, err error) {
	if c.Send != "" || c.Expect != "" || c.Preface != "" || c.Dialer.Dial != nil {
		return c, nil
	}
	r := c.Dialer.race(addr, allowed)
	s, ended, err := r.begin()
	if !ended {
		return connecting{&r, s, allowed}, nil
	}
	if err == nil {
		s.close()
	}
	return nil, withReason(err, allowed)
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
	return withConnection(ctx, c.Dialer, addr, c.Preface, c.exchange)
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
	found, err := find(conn, c.Expect, maxGreeting)
	if found || (err != nil && !errors.Is(err, io.EOF)) {
		return err
	}
	reason := fmt.Sprintf("response does not contain %q", cause.Clipped(c.Expect, 40))
	if err == nil {
		reason += " in its first 16 KiB"
	}
	return failure{reason: reason}
}
