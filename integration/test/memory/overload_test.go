//go:build integration && linux

package memory

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The requests of a crowd have a long cookie, which the sidecar keeps for its log.
var (
	webSocket   = head("GET /websocket", "Connection: Upgrade", "Upgrade: websocket")
	eventStream = head("GET /events", "Accept: text/event-stream")
)

func head(line string, fields ...string) string {
	return line + " HTTP/1.1\r\n" + strings.Join(append(fields, "Host: site", "Cookie: id="+strings.Repeat("c", 900)), "\r\n") + "\r\n\r\n"
}

func TestGrowingChatIsRefusedBeforeAPage(t *testing.T) {
	s := startSidecar(t, setup{})
	s.serveBystander(t)
	chat := newThrong(t, s, webSocket)
	for range 60 {
		chat.join(100).Wait()
	}
	chat.expectAdmitted(3000, 5900)
	if !strings.Contains(s.log.String(), "no new WebSockets or event streams: the container's memory is full") {
		t.Error("the log does not name the cause")
	}
	chat.expectBroadcast(100, 1)

	write(string(s.container)+"/memory.oom.group", "1") // as in Kubernetes
	var commands sync.WaitGroup
	for _, name := range []string{"status", "healthcheck"} {
		commands.Go(func() { s.runInside(t, outrider(name, "-c", "/outrider.yaml")) })
	}
	commands.Wait()
}

func TestThrongsThatAllReconnectKeepTheLimit(t *testing.T) {
	t.Run("HTTP", func(t *testing.T) { reconnectAfter(t, plainURL, (*throng).leave, (*throng).drop) })
	t.Run("TCP", func(t *testing.T) { reconnectAfter(t, tcpURL, (*throng).reset) })
}

// TestCapacityForReconnects tries each end of the connections with each listener. make capacity runs it.
func TestCapacityForReconnects(t *testing.T) {
	for name, url := range map[string]string{"HTTP": plainURL, "TCP": tcpURL} {
		t.Run(name, func(t *testing.T) { reconnectAfter(t, url, (*throng).leave, (*throng).reset, (*throng).drop) })
	}
}

// reconnectAfter fills a sidecar with WebSockets, and expects that all are back after each end of their connections.
func reconnectAfter(t *testing.T, url string, ends ...func(*throng)) {
	n := map[string]int{plainURL: 3000, tcpURL: 3300}[url]
	s := startSidecar(t, setup{url: url})
	old := newThrong(t, s, webSocket)
	for range n / 100 {
		old.join(100).Wait()
	}
	old.expectAdmitted(n, n)
	for _, end := range ends {
		again := newThrong(t, s, webSocket)
		again.surge(n, func() { end(old) })
		t.Logf("%d are back at once", again.admitted.Load())
		for try := 0; try < 3 && int(again.admitted.Load()) < n; try++ {
			again.stay(time.Second)
			again.join(n - int(again.admitted.Load())).Wait()
		}
		again.expectAdmitted(n, n)
		old = again
	}
}

func TestBroadcastResetsOnlyClientsThatDoNotRead(t *testing.T) {
	for name, c := range map[string]struct {
		request string
		each    int
	}{"WebSockets": {webSocket, 1000}, "event streams": {eventStream, 300}} {
		t.Run(name, func(t *testing.T) {
			s := startSidecar(t, setup{})
			reading, deaf := newThrong(t, s, c.request), newThrong(t, s, c.request)
			deaf.deaf = true
			for range c.each / 100 {
				reading.join(100).Wait()
				deaf.join(100).Wait()
			}
			deaf.expectAdmitted(c.each, c.each)
			reading.expectBroadcast(4000, 40)
			if !strings.Contains(s.log.String(), "the sidecar has reset one of the slowest clients") {
				t.Error("the log does not name the cause")
			}
		})
	}
}

// TestCapacityBeyondTheTable sends far more clients than fit in 64 MiB, all at once. make capacity runs it.
func TestCapacityBeyondTheTable(t *testing.T) {
	for _, c := range []struct {
		name, url, request string
		clients            int
	}{
		{"connections", plainURL, head("GET /"), 12000},
		{"WebSockets", plainURL, webSocket, 12000},
		{"TCP connections", tcpURL, webSocket, 8000},
		{"event streams", plainURL, eventStream, 8000},
		{"long polls", plainURL, head("GET /hung"), 8000},
		{"paused downloads", plainURL, head("GET /large"), 4000},
		{"uploads", plainURL, head("POST /hung", "Content-Length: 10000000") + strings.Repeat("x", 200_000), 4000},
	} {
		t.Run(fmt.Sprintf("%d %s", c.clients, c.name), func(t *testing.T) {
			s := startSidecar(t, setup{url: c.url})
			all := newThrong(t, s, c.request)
			all.deaf, all.patience = true, 6*time.Second
			for range c.clients / 4000 { // an accept queue holds no more
				all.surge(4000, func() {})
			}
			t.Logf("%d were admitted", all.admitted.Load())
			if all.leave(); s.killed() {
				t.FailNow()
			}
			awaitPage(t, s.url)
		})
	}
}

// throng is any number of clients that each send one request, and stay if they are admitted. They use no HTTP
// client, which would take long to emulate.
type throng struct {
	*users
	sidecar  *sidecar
	request  []byte
	deaf     bool          // they read nothing after the response head
	patience time.Duration // for that head

	tried, admitted, ended atomic.Int64
	conns                  sync.Map
	received               sync.Map // an *atomic.Int64 for each reading client
}

func newThrong(t *testing.T, s *sidecar, request string) *throng {
	return &throng{users: newUsers(t), sidecar: s, request: []byte(request)}
}

// join starts n clients. The result waits until each one is admitted or refused.
func (c *throng) join(n int) *sync.WaitGroup {
	var answered sync.WaitGroup
	answered.Add(n)
	for range n {
		go func() {
			conn, body := c.connect()
			if body != nil {
				c.admitted.Add(1)
			}
			if answered.Done(); body != nil && !c.deaf {
				c.read(body)
				conn.Close()
			}
		}()
	}
	return &answered
}

// surge calls before, and lets n clients join, while the sidecar gets no CPU for half a second.
func (c *throng) surge(n int, before func()) {
	c.sidecar.freeze()
	before()
	tried := c.tried.Load()
	answered := c.join(n)
	for i := 0; i < 100 && c.tried.Load() < tried+int64(n); i++ { // the accept queue may be full
		c.stay(20 * time.Millisecond)
	}
	c.stay(time.Second / 2)
	c.sidecar.thaw()
	answered.Wait()
}

// reset lets the clients leave as they do behind a load balancer that fails.
func (c *throng) reset() {
	for conn := range c.conns.Range {
		conn.(*net.TCPConn).SetLinger(0)
	}
	c.leave()
}

// drop lets the backend close the connections.
func (c *throng) drop() { c.sidecar.backend.dropWebSockets() }

// connect returns no body if the client is refused.
func (c *throng) connect() (conn net.Conn, body io.Reader) {
	ctx, cancel := context.WithTimeout(c.ctx, cmp.Or(c.patience, 15*time.Second))
	defer cancel()
	address, err := url.Parse(c.sidecar.url)
	must(err)
	conn, err = newClient(c.ctx, near, c.sidecar.url).DialContext(ctx, "tcp", address.Host)
	if c.tried.Add(1); err != nil {
		return nil, nil
	}
	c.conns.Store(conn, nil)
	conn.(*net.TCPConn).SetReadBuffer(16 << 10) // or the machine's memory would not hold the data of deaf clients
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })()
	conn.Write(c.request)
	input := bufio.NewReaderSize(conn, 512)
	response, err := http.ReadResponse(input, nil)
	switch {
	case ctx.Err() != nil: // it keeps waiting
		return conn, nil
	case err != nil || response.StatusCode > http.StatusOK:
		conn.Close()
		return conn, nil
	case response.StatusCode == http.StatusSwitchingProtocols:
		return conn, input
	}
	return conn, response.Body
}

func (c *throng) read(body io.Reader) {
	count := new(atomic.Int64)
	c.received.Store(count, nil)
	for piece := make([]byte, 4096); ; {
		n, err := body.Read(piece)
		if count.Add(int64(n)); err != nil {
			c.ended.Add(1)
			return
		}
	}
}

func (c *throng) expectAdmitted(least, most int) {
	c.t.Helper()
	n := int(c.admitted.Load())
	if c.t.Logf("%d clients are admitted", n); n < least || n > most {
		c.t.Fatalf("want %d to %d", least, most)
	}
}

// expectBroadcast expects that every admitted client gets so many messages of a size from the backend. Each
// follows when they have the one before.
func (c *throng) expectBroadcast(size, messages int) {
	c.t.Helper()
	for i := 1; i <= messages; i++ {
		c.sidecar.backend.broadcast(size)
		for count := range c.received.Range {
			for count.(*atomic.Int64).Load() < int64(i*size) {
				if c.stay(20 * time.Millisecond); c.ended.Load() > 0 {
					c.t.Fatalf("%d clients that read were cut off at message %d", c.ended.Load(), i)
				}
			}
		}
	}
}
