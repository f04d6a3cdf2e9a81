//go:build !portable

package proxy_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/sidecar/cluster"
)

// The sidecar's kernel takes all of this body, but that of a backend that does not read does not.
var beyondSocket = strings.Repeat("x", 400_000)

// busyFor is long enough for a sidecar to notice that the client has left. No result depends on that.
const busyFor = 300 * time.Millisecond

// leaveAfter sends data, and leaves once a reset can no longer discard any of it.
func leaveAfter(t *testing.T, sc *sidecar, data string, leave func(*client)) {
	t.Helper()
	c := dialRaw(t, sc.addr).send(data)
	until(t, "the sidecar's acknowledgment", func() bool { return unacknowledged(t, c.nc) == 0 })
	leave(c)
}

// unacknowledged returns the number of bytes written to nc that the peer's kernel has not acknowledged.
func unacknowledged(t *testing.T, nc net.Conn) (n int) {
	t.Helper()
	if over, ok := nc.(interface{ NetConn() net.Conn }); ok {
		return unacknowledged(t, over.NetConn())
	}
	socket, ok := nc.(syscall.Conn)
	if !ok {
		return 0 // a connection in memory
	}
	raw, err := socket.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { n, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestRequestInTheKernelIsDeliveredWithoutItsClient(t *testing.T) {
	t.Parallel()
	for version, protocol := range map[string]cluster.Protocol{"HTTP/1.1": cluster.HTTP1, "HTTP/2": cluster.HTTP2} {
		for departure, leave := range departures {
			t.Run(version+", "+departure, func(t *testing.T) {
				t.Parallel()
				arrived, left, got := make(chan struct{}), make(chan struct{}), make(chan int64, 1)
				backend := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					close(arrived)
					<-left
					<-time.After(busyFor)
					n, _ := io.Copy(io.Discard, r.Body)
					got <- n
				}))
				backend.Config.Protocols = new(http.Protocols)
				backend.Config.Protocols.SetHTTP1(true)
				backend.Config.Protocols.SetUnencryptedHTTP2(true)
				backend.Config.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: len(beyondSocket) - 16<<10}
				backend.Start()
				t.Cleanup(backend.Close)
				sc := newSidecar(t, at(addressOf(backend)), speaking(protocol), halfClose(time.Millisecond))
				leaveAfter(t, sc, framings["length"](beyondSocket), func(c *client) {
					<-arrived
					leave(c)
				})
				if departure != "half-close" { // with TLS, that may be an alert behind unread data
					until(t, "the slot is free", func() bool { return sc.cluster.Backends()[0].Counters().InFlight.Load() == 0 })
				}
				close(left)
				if n := <-got; n != int64(len(beyondSocket)) {
					t.Errorf("the backend got %d of %d bytes", n, len(beyondSocket))
				}
			})
		}
	}
}

func TestTunnelDeliversWhatItsClientSentBeforeAReset(t *testing.T) {
	t.Parallel()
	left, got := make(chan struct{}), make(chan int64, 1)
	up := newUpstream(t, func(c *far) {
		c.await(left)
		<-time.After(busyFor)
		n, _ := io.Copy(io.Discard, c.nc)
		got <- n
	})
	leaveAfter(t, newSidecar(t, overTCP, to(up), halfClose(never)), beyondSocket, (*client).reset)
	close(left)
	if n := <-got; n != int64(len(beyondSocket)) {
		t.Errorf("the backend got %d of %d bytes", n, len(beyondSocket))
	}
}

func TestPipelinedRequestInTheKernelIsServedAfterAFIN(t *testing.T) {
	t.Parallel()
	left := make(chan struct{})
	up := newUpstream(t, func(c *far) {
		for c.request() != nil {
			c.await(left)
			<-time.After(busyFor)
			c.write(ok)
		}
	})
	c := dialRaw(t, newSidecar(t, to(up), halfClose(never)).addr).send(postHello)
	until(t, "the first request", func() bool { return len(up.requests()) == 1 })
	c.send(postHello).fin()
	close(left)
	expectOK(t, c.response())
	expectOK(t, c.response())
}

func TestDeliveryWhoseUnsentBytesExceedTheLimitIsDroppedAndLogged(t *testing.T) {
	t.Parallel()
	for name, tunnel := range map[string]bool{"request": false, "tunnel": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log, logs := logged()
			up := newUpstream(t, func(c *far) { c.await(nil) })
			sc := newSidecar(t, to(up), logs, halfClose(time.Millisecond), streamIdle(never), func(s *setup) {
				s.tcp, s.policy.Response, s.settings.Limits.Unsent = tunnel, never, 100_000
			})
			leaveAfter(t, sc, framings["length"](beyondSocket), (*client).reset)
			until(t, "the loss is logged", func() bool { return losses(log) == 1 })
			sc.rest(t)
		})
	}
}
