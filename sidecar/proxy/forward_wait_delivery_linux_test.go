//go:build integration && !portable

package proxy_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/sidecar/cluster"
)

// firewall is a backend whose connections can lose all packets from one moment on, while new
// ones work. A firewall or NAT that drops its state has the same effect.
type firewall struct {
	*httptest.Server
	mu    sync.Mutex // guards conns
	conns []net.Conn
}

func newFirewall(t *testing.T, p cluster.Protocol) *firewall {
	f := &firewall{Server: httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "ok")
	}))}
	if p == cluster.HTTP2 {
		f.Config.Protocols = new(http.Protocols)
		f.Config.Protocols.SetUnencryptedHTTP2(true)
	}
	f.Config.ConnState = func(nc net.Conn, state http.ConnState) {
		if state == http.StateNew {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.conns = append(f.conns, nc)
		}
	}
	f.Start()
	t.Cleanup(f.Close)
	return f
}

// forget drops every packet of the present connections. Some kernels let only root attach the filter.
func (f *firewall) forget(t *testing.T) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	drop := unix.SockFilter{Code: unix.BPF_RET} // with 0, the number of bytes to keep
	for _, nc := range f.conns {
		raw, err := nc.(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		_ = raw.Control(func(fd uintptr) {
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &drop})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// acrossFirewall returns a sidecar that has some connections to a backend, all of them dead.
func acrossFirewall(t *testing.T, p cluster.Protocol) *sidecar {
	t.Helper()
	backend := newFirewall(t, p)
	sc := newSidecar(t, at(addressOf(backend.Server)), speaking(p), policy(func(p *cluster.Policy) { p.UpstreamIdle = time.Minute }))
	var opened sync.WaitGroup
	for range 5 {
		opened.Go(func() { expectOK(t, sc.exchange(t, postHello)) })
	}
	opened.Wait()
	sc.rest(t)
	letIdle()
	backend.forget(t)
	return sc
}

func TestDeadConnectionsAreReplaced(t *testing.T) {
	t.Parallel()
	for name, protocol := range map[string]cluster.Protocol{"HTTP/1.1": cluster.HTTP1, "HTTP/2": cluster.HTTP2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sc := acrossFirewall(t, protocol)
			expectOK(t, sc.ask(t, getRoot)) // its connection is given up, and it is sent again
			var sent sync.WaitGroup
			for range 5 {
				sent.Go(func() { expectOK(t, sc.exchange(t, postHello)) }) // it would be lost on another dead connection
			}
			sent.Wait()
		})
	}
}

// The response timeout does not apply to an upload, but divides the wait into parts.
func TestUploadLeavesADeadConnectionWhateverTheResponseTimeout(t *testing.T) {
	t.Parallel()
	sc := acrossFirewall(t, cluster.HTTP1)
	short := *sc.cluster.Policy()
	short.Response = 3 * deliveryInterval
	sc.cluster.SetPolicy(&short)
	c := dialRaw(t, sc.addr).send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nhalf")
	if a := c.response(); a.StatusCode != http.StatusBadGateway {
		t.Errorf("got %s", a.Status)
	}
}

// Without this, clients that wait for less than a second would keep a dead HTTP/2 connection
// in use.
func TestADeadConnectionIsReplacedAlthoughItsClientsGiveUpEarly(t *testing.T) {
	t.Parallel()
	sc := acrossFirewall(t, cluster.HTTP2)
	until(t, "a response", func() bool {
		c := browse(t)
		c.Timeout = deliveryInterval / 2
		resp, err := c.Get("http://" + sc.addr)
		if err == nil {
			_ = resp.Body.Close()
		}
		return err == nil
	})
}

// deliveryInterval is the time after which a waiting request asks the kernel.
const deliveryInterval = time.Second
