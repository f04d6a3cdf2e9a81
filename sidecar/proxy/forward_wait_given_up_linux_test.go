//go:build integration && !portable

package proxy_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/sidecar/cluster"
)

// partitioned is a backend whose first connection can lose all packets. Its response to /wait never ends.
type partitioned struct {
	*httptest.Server
	conns chan *net.TCPConn
	first *net.TCPConn // set by cut
}

func newPartitioned(t *testing.T, encrypted bool) *partitioned {
	b := &partitioned{conns: make(chan *net.TCPConn, 10)}
	b.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, "ok")
	}))
	b.Config.Protocols = new(http.Protocols)
	b.Config.Protocols.SetHTTP1(true)
	b.Config.Protocols.SetHTTP2(true)
	b.Config.Protocols.SetUnencryptedHTTP2(true)
	b.Config.ConnState = func(nc net.Conn, state http.ConnState) {
		if secure, ok := nc.(*tls.Conn); ok {
			nc = secure.NetConn()
		}
		if state == http.StateNew {
			b.conns <- nc.(*net.TCPConn)
		}
	}
	if b.TLS = (&tls.Config{NextProtos: []string{"h2", "http/1.1"}}); encrypted {
		b.StartTLS()
	} else {
		b.Start()
	}
	t.Cleanup(b.Close)
	return b
}

// cut drops every packet of the first connection. It returns a function that reports whether the
// kernel still has the sidecar's socket, from which it would send the request again.
func (b *partitioned) cut(t *testing.T) (stillSends func() bool) {
	nc := <-b.conns
	b.first = nc
	t.Cleanup(func() { _ = nc.Close() })
	raw, err := nc.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}})
	})
	if err != nil {
		t.Fatal(err)
	}
	ends := fmt.Sprintf(":%04X 0100007F:%04X ", nc.RemoteAddr().(*net.TCPAddr).Port, nc.LocalAddr().(*net.TCPAddr).Port)
	return func() bool {
		sockets, err := os.ReadFile("/proc/net/tcp")
		return err != nil || strings.Contains(string(sockets), ends)
	}
}

// heal reverts cut.
func (b *partitioned) heal(t *testing.T) {
	raw, err := b.first.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestASeeminglyDeadConnectionIsKeptForRequestsThatHaveArrived(t *testing.T) {
	t.Parallel()
	backend := newPartitioned(t, false)
	sc := newSidecar(t, at(addressOf(backend.Server)), speaking(cluster.HTTP2))
	dialRaw(t, sc.addr).send("GET /wait HTTP/1.1\r\nHost: a\r\n\r\n").head()
	backend.cut(t)
	write := dialRaw(t, sc.addr).send(postHello)
	until(t, "the write", func() bool { return sc.Active() == 2 })
	expectOK(t, sc.exchange(t, getRoot)) // it has left the connection after 4 s
	backend.heal(t)
	expectOK(t, write.response())
	until(t, "the stream alone is left", func() bool { return sc.Active() == 1 })
}

func TestADeadConnectionDoesNotDeliverAnAbandonedRequestLater(t *testing.T) {
	for name, row := range map[string]struct {
		protocol                     cluster.Protocol
		alpn                         string // empty for cleartext
		sidecars, shared, clientGoes bool
	}{
		"HTTP/1.1":                    {protocol: cluster.HTTP1},
		"HTTP/1.1 over TLS":           {protocol: cluster.HTTP1, alpn: "http/1.1"},
		"HTTP/1.1, the client leaves": {protocol: cluster.HTTP1, clientGoes: true},
		"HTTP/2":                      {protocol: cluster.HTTP2},
		"HTTP/2 beside a stream":      {protocol: cluster.HTTP2, shared: true},
		"HTTP/2, the client leaves":   {protocol: cluster.HTTP2, clientGoes: true},
		"HTTP/2 on its own":           {protocol: cluster.Negotiated, alpn: "h2"},
		"between sidecars":            {protocol: cluster.HTTP2, alpn: "h2", sidecars: true, shared: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			backend := newPartitioned(t, row.alpn != "")
			sc := newSidecar(t, at(addressOf(backend.Server)), retries(0), policy(func(p *cluster.Policy) {
				p.Protocol, p.Sidecars = row.protocol, row.sidecars
				if row.alpn != "" {
					p.TLS = &tls.Config{InsecureSkipVerify: true, NextProtos: []string{row.alpn}}
				}
			}))
			expectOK(t, sc.ask(t, getRoot))
			if row.shared {
				dialRaw(t, sc.addr).send("GET /wait HTTP/1.1\r\nHost: a\r\n\r\n").head()
			}
			stillSends := backend.cut(t)
			if !row.clientGoes {
				short := *sc.cluster.Policy()
				short.Response = 50 * time.Millisecond
				sc.cluster.SetPolicy(&short)
			}
			c := dialRaw(t, sc.addr).send("DELETE /value HTTP/1.1\r\nHost: a\r\n\r\n")
			if row.clientGoes {
				until(t, "the request", func() bool { return sc.Active() == 1 })
				c.reset()
			} else if a := c.response(); a.StatusCode != http.StatusGatewayTimeout {
				t.Fatalf("got %s", a.Status)
			}
			until(t, "the end of the sidecar's socket", func() bool { return !stillSends() })
		})
	}
}

func TestADeadConnectionDoesNotDeliverTheBytesOfAClosedTunnelLater(t *testing.T) {
	t.Parallel()
	backend := newPartitioned(t, false)
	log, logs := logged()
	sc := newSidecar(t, overTCP, at(addressOf(backend.Server)), logs)
	c := dialRaw(t, sc.addr)
	stillSends := backend.cut(t)
	c.send(postHello).fin()
	until(t, "the end of the sidecar's socket", func() bool { return !stillSends() })
	if _, err := c.rest(); err == nil || losses(log) != 1 {
		t.Errorf("the client got %v, and %d losses are logged", err, losses(log))
	}
}

func TestAHalfClosedTunnelOutlastsASeeminglyDeadConnection(t *testing.T) {
	t.Parallel()
	backend := newPartitioned(t, false)
	c := dialRaw(t, newSidecar(t, overTCP, at(addressOf(backend.Server))).addr)
	expectOK(t, c.send(getRoot).response())
	backend.cut(t)
	c.send(postHello).fin()
	<-time.After(2 * deliveryInterval) // the outage; the kernel repeats the data three times
	backend.heal(t)
	expectOK(t, c.response())
}
