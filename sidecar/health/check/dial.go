package check

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"outrider/sidecar/netaddr"
)

// Dialer says how checks connect to a backend. The zero value connects to its address.
type Dialer struct {
	Other   netaddr.Addr       // second address of the backend; invalid if it has only one
	Reached func(netaddr.Addr) // receives the address that accepted a connection; may be nil
	// Dial connects in place of the operating system, and only to the first address. Optional.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Stay connects to addr and sends nothing. It returns nil after wait, or once the server sends something, and an
// error if the connection ends first.
func (d Dialer) Stay(ctx context.Context, addr netaddr.Addr, wait time.Duration) error {
	return withConnection(ctx, d, addr, "", func(conn net.Conn) error {
		_ = conn.SetReadDeadline(time.Now().Add(wait)) // Read reports a broken connection
		n, err := conn.Read(make([]byte, 1))
		if n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		}
		return err
	})
}

// defaultAllowed is the time limit of a check whose context has none.
const defaultAllowed = time.Second

// dial connects to addr or to the other address, whichever accepts first.
func (d Dialer) dial(ctx context.Context, addr netaddr.Addr, allowed time.Duration) (net.Conn, error) {
	if d.Dial != nil {
		to := addr.Net()
		return d.Dial(ctx, to.Network(), to.String())
	}
	r := d.race(addr, allowed)
	s, ended, err := r.begin()
	if !ended {
		s, err = r.finish(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	return s.conn()
}

// race returns the attempts to connect to addr or to the other address. While no attempt has
// succeeded, the next one starts after a quarter of the allowed time, or half of it with a
// single address, which is then tried again: a lost SYN packet is repeated only after a
// second, which is longer than most checks may take.
func (d Dialer) race(addr netaddr.Addr, allowed time.Duration) race {
	if allowed <= 0 {
		allowed = defaultAllowed
	}
	r := race{addrs: [maxAttempts]netaddr.Addr{addr, addr}, attempts: 2, reached: d.Reached}
	if d.Other.IsValid() {
		r.addrs, r.attempts = [maxAttempts]netaddr.Addr{addr, d.Other, addr, d.Other}, maxAttempts
	}
	r.step = allowed / time.Duration(r.attempts)
	return r
}

// sockets returns how many sockets the attempts may use at the same time.
func (d Dialer) sockets() int {
	r := d.race(netaddr.Addr{}, 0)
	return r.attempts
}

const maxAttempts = 4

// race tries addresses one after the other, the next one after step or when all before have
// failed. The first connection wins. An address that has failed is not tried again. If all
// fail, the error is that of the first one.
type race struct {
	addrs    [maxAttempts]netaddr.Addr
	failed   [maxAttempts]error // by attempt
	attempts int
	next     int
	quiet    bool // see TCP.Quiet
	step     time.Duration
	reached  func(netaddr.Addr) // may be nil
}

// begin starts attempts until one succeeds, or neither succeeds nor fails at once: then the
// race has not ended. The socket is nil if all attempts have failed. Most connections within a host are accepted at once.
func (r *race) begin() (s *socket, ended bool, err error) {
	for ; r.next < r.attempts; r.next++ {
		if r.hasFailed(r.addrs[r.next]) {
			continue
		}
		s, connected, err := open(r.addrs[r.next], r.quiet)
		if err != nil {
			r.failed[r.next] = err
			continue
		}
		s.attempt = r.next
		r.next++
		if connected {
			r.won(s)
		}
		return s, connected, nil
	}
	return nil, true, r.failed[0]
}

func (r *race) hasFailed(addr netaddr.Addr) bool {
	for i, err := range r.failed[:r.next] {
		if err != nil && r.addrs[i] == addr {
			return true
		}
	}
	return false
}

func (r *race) won(s *socket) {
	if r.reached != nil && r.attempts > 2 {
		r.reached(r.addrs[s.attempt])
	}
}

// result is the end of an attempt.
type result struct {
	*socket
	err error
}

// finish continues after begin, with the attempt that it returned, until the race has ended.
func (r *race) finish(ctx context.Context, first *socket) (*socket, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, maxAttempts)
	running := 0
	await := func(s *socket) {
		running++
		go func() { results <- result{s, s.await(ctx)} }()
	}
	await(first)
	later := time.NewTicker(max(r.step, time.Millisecond))
	defer later.Stop()
	for running > 0 {
		proceed := false
		select {
		case <-later.C:
			proceed = true
		case end := <-results:
			running--
			if end.err == nil {
				cancel()
				closeLate(results, running)
				r.won(end.socket)
				return end.socket, nil
			}
			r.failed[end.attempt] = end.err
			proceed = running == 0
		}
		if !proceed || r.next == r.attempts {
			continue
		}
		switch s, ended, _ := r.begin(); {
		case s == nil: // no address is left to try
		case ended:
			cancel()
			closeLate(results, running)
			return s, nil
		default:
			await(s)
		}
	}
	return nil, r.failed[0]
}

// closeLate waits for attempts that were cancelled, and closes their connections.
func closeLate(results <-chan result, running int) {
	for range running {
		if end := <-results; end.err == nil {
			end.close()
		}
	}
}
