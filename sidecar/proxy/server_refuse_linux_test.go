//go:build !portable

package proxy

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/poll"
	"outrider/integration/testkit/program"
	"outrider/sidecar/internal/wire/stream"
)

// deferringListener returns a socket whose handshakes stay in progress until the client sends data.
func deferringListener(t *testing.T, host string) *net.TCPListener {
	t.Helper()
	deferring := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 60) })
	}}
	deferring.SetMultipathTCP(false) // it ignores that option
	_, port, _ := net.SplitHostPort(program.FreeAddress(t))
	ln, err := deferring.Listen(t.Context(), "tcp4", host+":"+port)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln.(*net.TCPListener)
}

func TestARefusingSocketCompletesTheHandshakesInProgress(t *testing.T) {
	t.Parallel()
	ln := deferringListener(t, "127.0.0.1")
	early, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	refuseNew(ln)
	if _, err := net.Dial("tcp", ln.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a later client got %v", err)
	}
	expectServed(t, ln, early)
}

// expectServed accepts a client that has connected earlier, and exchanges a byte with it.
func expectServed(t *testing.T, ln *net.TCPListener, early net.Conn) {
	t.Helper()
	deadline := time.Now().Add(poll.Timeout)
	_, _ = ln.SetDeadline(deadline), early.SetDeadline(deadline)
	_, _ = io.WriteString(early, "?")
	accepted, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	_, _ = io.WriteString(accepted, "!")
	if _, err := early.Read(make([]byte, 1)); err != nil {
		t.Errorf("the earlier client got %v", err)
	}
}

// The sidecar listens with Go's default, which is Multipath TCP wherever the kernel has it.
func TestTheDefaultKindOfSocketRefusesNewClientsAndKeepsItsQueue(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"", "127.0.0.1"} {
		address := program.FreeAddress(t)
		_, port, _ := net.SplitHostPort(address)
		ln, err := net.Listen("tcp", host+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ln.Close() })
		early, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = early.Close() })
		refuses := refuseNew(ln)
		if _, err := net.Dial("tcp", address); !refuses || !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("on %s, refuseNew reports %t, and a later client got %v", ln.Addr(), refuses, err)
		}
		expectServed(t, ln.(*net.TCPListener), early)
	}
}

// No goroutine waits for the real socket here, so fake time can pass.
func TestAStopKeepsOnlyItsOwnSocketOpenAndOnlyAfterARecentClient(t *testing.T) {
	for name, c := range map[string]struct {
		host       string
		shared     bool
		ago, waits time.Duration
	}{
		"recent":       {ago: 400 * time.Millisecond, waits: 250 * time.Millisecond},
		"on loopback":  {host: "127.0.0.1", waits: 25 * time.Millisecond},
		"long ago":     {ago: 600 * time.Millisecond},
		"from systemd": {shared: true},
	} {
		t.Run(name, func(t *testing.T) {
			tcp := deferringListener(t, c.host)
			kept, err := tcp.File()
			if err != nil {
				t.Fatal(err)
			}
			defer kept.Close()
			var socket net.Listener = tcp
			if c.shared {
				socket = stream.Shared{Socket: tcp}
			}
			faketime.Test(t, func(t *testing.T) {
				s, l := &Server{loop: new(stream.Loop), started: time.Now()}, NewListener(ListenerSettings{})
				s.boundListeners = []boundListener{{l, socket, s.loop.ListenTLS(socket)}}
				s.noteArrival(l)
				time.Sleep(c.ago)
				began := time.Now()
				if s.awaitArrivals(l); time.Since(began) != c.waits {
					t.Errorf("it has waited for %v", time.Since(began))
				}
			})
			next, err := net.Dial("tcp", tcp.Addr().String())
			if err == nil {
				_ = next.Close()
			}
			if (err == nil) != c.shared {
				t.Errorf("the next client got %v", err)
			}
		})
	}
}
