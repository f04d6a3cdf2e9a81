package check

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"outrider/sidecar/netaddr"
)

// Kept checks that a sidecar answers GET Path with 200. It keeps its TLS connection from one check to the
// next, without a goroutine or a buffer, so it serves one address and must be closed.
type Kept struct {
	Path string
	TLS  *tls.Config

	mu     sync.Mutex // guards the fields below
	idle   *tls.Conn  // nil during a check, and after one that has lost it
	closed bool
}

// Check sends one request. If the kept connection has ended meanwhile, it tries a new one.
func (k *Kept) Check(ctx context.Context, addr netaddr.Addr) error {
	allowed := timeLeft(ctx)
	if conn := k.swap(nil); conn != nil {
		if err := k.ask(ctx, conn, addr); !isTransport(err) || ctx.Err() != nil {
			return withReason(err, allowed)
		}
	}
	plain, err := Dialer{}.dial(ctx, addr, allowed)
	if err != nil {
		return withReason(err, allowed)
	}
	conn, err := handshake(ctx, plain, k.TLS, addr, "http/1.1")
	if err != nil {
		closeAtOnce(conn)
		return withReason(err, allowed)
	}
	return withReason(k.ask(ctx, conn, addr), allowed)
}

// ask sends the request, and then keeps or closes the connection.
func (k *Kept) ask(ctx context.Context, conn *tls.Conn, addr netaddr.Addr) error {
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	status, reusable, err := k.exchange(conn, addr)
	if stop() && reusable {
		conn = k.swap(conn)
	}
	closeAtOnce(conn)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() != nil:
		return ctx.Err()
	case err != nil, status == http.StatusOK:
		return err
	case status == http.StatusServiceUnavailable:
		return Failure{Reason: "its app is not ready"}
	}
	return Failure{Reason: "status " + strconv.Itoa(status)}
}

func (k *Kept) exchange(conn net.Conn, addr netaddr.Addr) (status int, reusable bool, err error) {
	if _, err := io.WriteString(conn, "GET "+k.Path+" HTTP/1.1\r\nHost: "+addr.Host()+"\r\nUser-Agent: outrider-check\r\n\r\n"); err != nil {
		return 0, false, err
	}
	response, err := head(conn, nil)
	if err != nil {
		return 0, false, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body) // head limits it
	return response.StatusCode, err == nil && !response.Close, nil
}

// swap keeps conn, which may be nil, and returns the connection that it displaces: conn itself after Close.
func (k *Kept) swap(conn *tls.Conn) *tls.Conn {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.closed {
		k.idle, conn = conn, k.idle
	}
	return conn
}

// Close closes the kept connection. Later checks keep none.
func (k *Kept) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	closeAtOnce(k.idle)
	k.idle, k.closed = nil, true
}

// closeAtOnce closes conn, unless it is nil, without the TLS alert, whose write may block.
func closeAtOnce(conn *tls.Conn) {
	if conn != nil {
		_ = conn.NetConn().Close()
	}
}
