package proxy_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/cluster"
)

// stallingWindow is the part of a body that a stalling backend takes. The rest of stalledSize, and a FIN,
// fit into the buffer of any socket.
const (
	stallingWindow = 128 << 10
	stalledSize    = stallingWindow + 16<<10
)

// stalling is an HTTP/2 backend that reads no body until read is closed. For /early it sends its head first.
type stalling struct {
	read               chan struct{}
	arrived, cancelled atomic.Int64
	bytes              atomic.Int64 // that it has received
}

func newStalling(t *testing.T, options ...option) (*stalling, *sidecar) {
	t.Helper()
	b := &stalling{read: make(chan struct{})}
	server := httptest.NewUnstartedServer(b)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Config.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: stallingWindow}
	server.Listener = countingListener{server.Listener, &b.bytes}
	server.Start()
	t.Cleanup(server.Close)
	return b, newSidecar(t, append(options, at(addressOf(server)), policy(func(p *cluster.Policy) { p.Protocol = cluster.HTTP2 }))...)
}

func (b *stalling) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/early" {
		_ = http.NewResponseController(w).Flush()
	}
	b.arrived.Add(1)
	select {
	case <-b.read:
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, n)
	case <-r.Context().Done():
		b.cancelled.Add(1)
	}
}

// upload sends stalledSize bytes of a body, and returns when the backend takes no more.
func (b *stalling) upload(t *testing.T, sc *sidecar, path, fields string) *client {
	t.Helper()
	before, bytes := b.arrived.Load(), b.bytes.Load()
	c := dialRaw(t, sc.addr).send("PUT " + path + " HTTP/1.1\r\nHost: a\r\n" + fields + "\r\n")
	until(t, "the request", func() bool { return b.arrived.Load() > before })
	c.send(strings.Repeat("x", stalledSize))
	until(t, "a full window", func() bool { return b.bytes.Load() >= bytes+stallingWindow })
	return c
}

// countingListener counts the bytes that are read from its connections.
type countingListener struct {
	net.Listener
	bytes *atomic.Int64
}

func (l countingListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return countingConn{nc, counted{nc, l.bytes}}, nil
}

type countingConn struct {
	net.Conn
	in counted
}

func (c countingConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func TestAClientThatLeavesEndsAnUploadThatTheBackendDoesNotRead(t *testing.T) {
	t.Parallel()
	const unfinished = "Content-Length: 1000000\r\n"
	type row struct {
		name, path, fields string
		leave              func(*client)
	}
	rows := []row{
		{"reset", "/", unfinished, (*client).reset},
		{"reset without a 100 Continue", "/", unfinished + "Expect: 100-continue\r\n", (*client).reset},
		{"reset during the response", "/early", unfinished, (*client).reset},
	}
	if polled() { // only the poller reports a FIN ahead of unread data
		rows = append(rows, row{"FIN", "/", unfinished, closeSending})
	}
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			told := new(failures)
			b, sc := newStalling(t, told.option(), halfClose(time.Millisecond))
			c := b.upload(t, sc, row.path, row.fields)
			if row.path == "/early" {
				c.head()
			}
			row.leave(c)
			until(t, "the end of the backend's request", func() bool { return b.cancelled.Load() == 1 })
			sc.rest(t)
			if errs := told.all(); len(errs) != 0 {
				t.Errorf("the backend is blamed: %v", errs)
			}
		})
	}
}

func TestHalfClosedClientGetsTheResponseToAStalledUpload(t *testing.T) {
	t.Parallel()
	b, sc := newStalling(t, halfClose(never))
	waiting := b.upload(t, sc, "/", fmt.Sprintf("Content-Length: %d\r\n", stalledSize))
	waiting.fin()
	b.upload(t, sc, "/", "Content-Length: 1000000\r\n").reset()
	until(t, "the end of the incomplete request", func() bool { return b.cancelled.Load() == 1 })
	close(b.read)
	if got := waiting.response().body; got != fmt.Sprint(stalledSize) {
		t.Errorf("the client that waits got %q", got)
	}
}

// closeSending sends a FIN, also below TLS.
func closeSending(c *client) {
	under := net.Conn(c.nc)
	if secure, ok := under.(*tls.Conn); ok {
		under = secure.NetConn()
	}
	_ = under.(*net.TCPConn).CloseWrite()
}
