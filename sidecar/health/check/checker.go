// Package check asks one backend once whether it is healthy: over TCP, TLS, HTTP or gRPC. Package health
// schedules the checks, and judges their results.
package check

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"outrider/sidecar/netaddr"
)

// Checker checks one address once. It returns nil if the backend is healthy, otherwise
// an error with a short reason, such as "refused". Check returns soon after ctx ends,
// closes its connections, and may be called from many goroutines at once.
type Checker interface {
	Check(ctx context.Context, addr netaddr.Addr) error
}

// Beginner is a Checker that can usually tell the result without waiting. If not, Begin
// returns the rest of the check.
type Beginner interface {
	Begin(addr netaddr.Addr, allowed time.Duration) (rest Checker, err error)
}

// Sockets returns how many sockets a check may use at the same time.
func Sockets(c Checker) int {
	switch c := c.(type) {
	case TCP:
		return c.Dialer.sockets()
	case TLS:
		return c.Dialer.sockets()
	case HTTP:
		return c.Dialer.sockets()
	case GRPC:
		return c.Dialer.sockets()
	}
	return 1
}

// withConnection connects to the backend, sends preface, calls exchange, and closes the
// connection. Everything ends with ctx. Errors have their short reason.
func withConnection(ctx context.Context, d Dialer, addr netaddr.Addr, preface string, exchange func(net.Conn) error) error {
	allowed := timeLeft(ctx)
	conn, err := d.dial(ctx, addr, allowed)
	if err != nil {
		return withReason(err, allowed)
	}
	defer func() { _ = conn.Close() }() // the result is already known

	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if preface != "" {
		_, err = io.WriteString(conn, preface)
	}
	if err == nil {
		err = exchange(conn)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() != nil {
		err = ctx.Err() // the deadline set above, or the end of the program
	}
	return withReason(err, allowed)
}

// timeLeft returns the time until ctx's deadline, or 0 if it has none.
func timeLeft(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return time.Until(deadline)
}

// handshake completes a TLS handshake as the client. Without a server name in config
// the certificate must be valid for the address. Sessions are never resumed: a resumed
// handshake would not show the certificate.
func handshake(ctx context.Context, conn net.Conn, config *tls.Config, addr netaddr.Addr, protocols ...string) (*tls.Conn, error) {
	full := config.Clone()
	if full == nil {
		full = &tls.Config{}
	}
	full.ClientSessionCache = nil
	if full.ServerName == "" {
		full.ServerName = addr.AddrPort().Addr().String()
	}
	if len(protocols) > 0 {
		full.NextProtos = protocols
	}
	encrypted := tls.Client(conn, full)
	return encrypted, encrypted.HandshakeContext(ctx)
}

// find reports whether want appears in the first limit bytes of r.
func find(r io.Reader, want string, limit int) (bool, error) {
	seen := make([]byte, 0, min(4096, limit))
	for len(seen) < limit {
		if len(seen) == cap(seen) {
			seen = append(seen, 0)[:len(seen)]
		}
		n, err := r.Read(seen[len(seen):min(cap(seen), limit)])
		from := max(0, len(seen)-len(want)+1)
		seen = seen[:len(seen)+n]
		if bytes.Contains(seen[from:], []byte(want)) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}
