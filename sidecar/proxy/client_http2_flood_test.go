package proxy_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/proxy"
)

// floodFrames is the number of frames in a flood that is not cut off.
const floodFrames = 4000

// dialFrames is a client that speaks HTTP/2 frame by frame, and listens to nothing.
func dialFrames(t testing.TB, addr string) *framer {
	t.Helper()
	f := openFrames(t, addr)
	go func() { _, _ = io.Copy(io.Discard, f.nc) }()
	return f
}

// openFrames is a client that speaks HTTP/2 frame by frame.
func openFrames(t testing.TB, addr string) *framer {
	t.Helper()
	nc, err := dial(addr, http2.NextProtoTLS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(patience))
	_, _ = io.WriteString(nc, http2.ClientPreface)
	f := &framer{t, nc, http2.NewFramer(nc, nc)}
	_ = f.WriteSettings()
	return f
}

func TestHTTP2FloodsDoNotAffectOtherClients(t *testing.T) {
	request := []string{":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/"}
	for _, row := range []struct {
		name string
		send func(f *framer, i uint32) error
	}{
		{"streams that are reset at once", func(f *framer, i uint32) error {
			_ = f.head(2*i+1, true, request...)
			return f.WriteRSTStream(2*i+1, http2.ErrCodeCancel)
		}},
		{"streams beyond the number that was agreed on", func(f *framer, i uint32) error {
			return f.head(2*i+1, false, request...)
		}},
		{"a head that is continued without an end", func(f *framer, i uint32) error {
			if i == 0 {
				return f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0x82}})
			}
			return f.WriteContinuation(1, false, []byte("\x00\x01a\x7f\x81\x7f"+strings.Repeat("x", 256)))
		}},
		{"settings", func(f *framer, _ uint32) error {
			return f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1000})
		}},
		{"pings", func(f *framer, _ uint32) error { return f.WritePing(false, [8]byte{}) }},
		{"a field that unpacks to very much", func(f *framer, i uint32) error {
			// The first puts a field of 4 KB into the table, the others name it a thousand times.
			if i == 0 {
				return f.head(1, true, append(request, "x-bomb", strings.Repeat("x", 3900))...)
			}
			return f.WriteHeaders(http2.HeadersFrameParam{StreamID: 2*i + 1, EndHeaders: true, EndStream: true, BlockFragment: []byte(strings.Repeat("\xbe", 10_000))})
		}},
		{"bytes for a stream that takes none", func(f *framer, i uint32) error {
			if i == 0 {
				return f.head(1, false, append(request, "content-length", "100000000")...)
			}
			return f.WriteData(1, false, make([]byte, 16<<10))
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			stuck := make(chan struct{})
			// The backend reads no body: it records what it reads, on the heap that is measured.
			up := newUpstream(t, func(c *far) {
				for r, err := http.ReadRequest(c.in); err == nil; r, err = http.ReadRequest(c.in) {
					if r.URL.Path != "/good" {
						c.await(stuck)
						return
					}
					c.write(ok)
				}
			})
			defer close(stuck)
			sc := newSidecar(t, to(up))
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			f := dialFrames(t, sc.addr)
			_ = f.nc.SetDeadline(time.Now().Add(2 * time.Second)) // where it is not read any more
			var ended error
			for i := uint32(0); i < floodFrames && ended == nil; i++ {
				ended = row.send(f, i)
			}
			if response, body := ask2(t, newHTTP2Client(t), newRequest2(t, "GET", "http://"+sc.addr+"/good", nil)); response.StatusCode != 200 || body != "ok" {
				t.Errorf("another client got %s %q", response.Status, body)
			}
			runtime.GC()
			runtime.ReadMemStats(&after)
			// The bound is half of the largest flood, and twice the largest window.
			if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 32<<20 {
				t.Errorf("the heap has grown by %d MiB", grown>>20)
			}
			_ = f.nc.Close()
			until(t, "its exchanges to be over", func() bool { return sc.Active() == 0 })
		})
	}
}

func TestMalformedHTTP2RequestIsNotForwarded(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	usual := func(more ...string) []string {
		return append([]string{":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/"}, more...)
	}
	for name, fields := range map[string][]string{
		"another Host than the authority": usual("host", "b"),
		"two Hosts":                       {":method", "GET", ":scheme", "http", ":path", "/", "host", "a", "host", "b"},
		"Transfer-Encoding":               usual("transfer-encoding", "chunked"),
		"Connection":                      usual("connection", "x"),
		"an upgrade":                      usual("upgrade", "h2c"),
		"a newline in a value":            usual("x", "a\r\nevil: 1"),
		"a newline in the path":           {":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/ HTTP/1.1\r\nevil: 1"},
		"a blank in the method":           {":method", "GET /evil HTTP/1.1\r\nx:", ":scheme", "http", ":authority", "a", ":path", "/"},
		"a path without a slash":          {":method", "GET", ":scheme", "http", ":authority", "a", ":path", "evil"},
		"an absolute path":                {":method", "GET", ":scheme", "http", ":authority", "a", ":path", "http://evil/"},
		"no path":                         {":method", "GET", ":scheme", "http", ":authority", "a"},
		"a name in capitals":              usual("Evil", "1"),
		"two lengths":                     usual("content-length", "1", "content-length", "2"),
		"a length that is none":           usual("content-length", "+0"),
		"a pseudo-field of a response":    usual(":status", "200"),
	} {
		t.Run(name, func(t *testing.T) {
			f := dialFrames(t, sc.addr)
			_ = f.head(1, true, fields...)
			// Whatever becomes of it, a request behind it shows that it is over.
			ask2(t, newHTTP2Client(t), newRequest2(t, "GET", "http://"+sc.addr+"/after", nil))
		})
	}
	for _, r := range up.requests() {
		if !strings.HasPrefix(r.raw, "GET /after ") {
			t.Errorf("upstream got %q", r.raw)
		}
	}
}

func TestStreamsBeyondTheMemoryLimitWaitAndThenGet503(t *testing.T) {
	t.Parallel()
	stuck := make(chan struct{})
	up := newUpstream(t, func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			if strings.HasPrefix(r.raw, "DELETE /stuck") {
				c.await(stuck)
			}
			c.write(ok)
		}
	})
	defer close(stuck)
	loop := newLoop()
	sc := newSidecar(t, to(up), func(s *setup) {
		s.options.Loop, s.settings.Limits.Memory, s.settings.Limits.HeadTimeout = loop, 1<<20, 300*time.Millisecond
	})
	client := newHTTP2Client(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ask2(t, client, newRequest2(t, "GET", "http://"+sc.addr+"/first", nil)) // the connection is there
	var full atomic.Bool
	var streams sync.WaitGroup
	for i := 1; !full.Load(); i++ { // one by one: a burst could go far beyond the limit, and be refused
		streams.Go(func() {
			response, err := client.Do(newRequest2(t, "DELETE", "http://"+sc.addr+"/stuck", nil).WithContext(ctx)) // a GET would first wait in its burst
			if err != nil {
				return
			}
			defer response.Body.Close()
			if body, _ := io.ReadAll(response.Body); response.StatusCode == 503 && response.Header.Get("Retry-After") == "1" && strings.Contains(string(body), "limits.buffers") {
				full.Store(true)
			}
		})
		until(t, "the stream to arrive or get a 503", func() bool { return len(up.requests()) > i || full.Load() })
	}
	cancel()
	streams.Wait()
	until(t, "the streams to be over", func() bool { return sc.Active() == 0 })
	ask2(t, client, newRequest2(t, "GET", "http://"+sc.addr+"/last", nil))
	until(t, "all memory to be given back", func() bool {
		client.CloseIdleConnections() // repeatedly, because the client forgets its last stream a moment after the response
		return loop.Buffers().Lent() == 0
	})
}

// Windows and memory must not wait for each other.
func TestLargeResponsesCompleteUnderASmallMemoryLimit(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 200_000)
	up := newUpstream(t, answers(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(large), large)))
	sc := newSidecar(t, to(up), func(s *setup) { s.settings.Limits.Memory = 1 << 20 })
	client := newHTTP2Client(t)
	ask2(t, client, newRequest2(t, "GET", "http://"+sc.addr+"/first", nil)) // all others share its connection
	var streams sync.WaitGroup
	for range 60 {
		streams.Go(func() {
			if _, body := ask2(t, client, newRequest2(t, "GET", "http://"+sc.addr+"/", nil)); body != large {
				t.Errorf("got %d bytes", len(body))
			}
		})
	}
	streams.Wait()
}

// A client that opens no window holds its own streams up, not the requests of others.
func TestStalledHTTP2ClientDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 200_000)
	up := newUpstream(t, answers(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(large), large)))
	sc := newSidecar(t, to(up))
	f := dialFrames(t, sc.addr)
	for i := range uint32(100) {
		_ = f.head(2*i+1, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/")
	}
	until(t, "the responses to wait for the client", func() bool { return sc.Active() == 100 && len(up.requests()) == 100 })
	client := newHTTP2Client(t)
	for range 20 {
		if _, body := ask2(t, client, newRequest2(t, "GET", "http://"+sc.addr+"/", nil)); body != large {
			t.Errorf("got %d bytes", len(body))
		}
	}
	_ = f.nc.Close()
	until(t, "the streams to be over", func() bool { return sc.Active() == 0 })
}

// Clients of gRPC send PING while they receive data, to measure the connection.
func TestAClientMaySendPingWhileMuchOutputWaitsForIt(t *testing.T) {
	t.Parallel()
	const others, pings = 99, 100
	var taken atomic.Int64 // pieces of the large response
	up := newUpstream(t, func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			if strings.HasPrefix(r.raw, "GET /large ") {
				c.write("HTTP/1.1 200 OK\r\nContent-Length: 33554432\r\n\r\n")
				for range 512 {
					c.write(strings.Repeat("x", 64<<10))
					taken.Add(1)
				}
				continue
			}
			c.write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nX-Long: " + strings.Fields(r.raw)[1] + strings.Repeat("y", 2000) + "\r\n\r\n")
		}
	})
	sc := newSidecar(t, to(up))
	f := openFrames(t, sc.addr)
	_ = f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	_ = f.WriteWindowUpdate(0, 1<<30)
	get := func(stream uint32, path string) {
		_ = f.head(stream, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", path)
	}
	get(1, "/large")
	before, looks := taken.Load(), 0
	until(t, "the large response to wait for the client", func() bool {
		now := taken.Load()
		if looks++; now == 0 || now != before {
			before, looks = now, 0
		}
		return looks == 50
	})
	for i := range uint32(others) {
		get(2*i+3, fmt.Sprint("/", i))
	}
	until(t, "the other responses to wait for the client", func() bool { return len(up.requests()) == 1+others && sc.Active() == 1 })
	for range pings {
		_ = f.WritePing(false, [8]byte{})
	}
	for answered, ended := 0, 0; answered < pings || ended < 1+others; {
		frame, err := f.ReadFrame()
		if err != nil {
			t.Fatalf("after %d answers and %d responses: %v", answered, ended, err)
		}
		if away, is := frame.(*http2.GoAwayFrame); is {
			t.Fatalf("disconnected: %v %s", away.ErrCode, away.DebugData())
		}
		if ping, is := frame.(*http2.PingFrame); is && ping.IsAck() {
			answered++
		}
		if frame.Header().Flags.Has(http2.FlagDataEndStream) && frame.Header().StreamID != 0 {
			ended++
		}
	}
}

// A client may forget the rest of an upload when it has the response.
func TestCompletedStreamDoesNotCountTowardTheStreamLimit(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.readUntil("\r\n\r\n")
		c.write(ok)
		_ = c.awaitClose()
	})
	f := openFrames(t, newSidecar(t, to(up)).addr)
	for i := range uint32(101) {
		f.expectEarlyResponse(2*i + 1)
	}
}

// grpc-go resets each call that has its status before the client has sent everything.
func TestAClientMayResetAnyNumberOfStreamsWithACompleteResponse(t *testing.T) {
	t.Parallel()
	f := openFrames(t, newSidecar(t, routed(asked{route: func(*proxy.Request) proxy.Decision {
		return proxy.Decision{Respond: &proxy.Respond{Status: 200}}
	}})).addr)
	for i := range uint32(3000) {
		f.expectEarlyResponse(2*i + 1)
		f.reset(2*i+1, http2.ErrCodeNo)
	}
}

// expectEarlyResponse sends the head of a request, and expects a complete response before the body.
func (f *framer) expectEarlyResponse(stream uint32) {
	f.t.Helper()
	_ = f.nc.SetDeadline(time.Now().Add(patience))
	_ = f.head(stream, false, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", "/", "content-length", "100000")
	for {
		frame, err := f.ReadFrame()
		if err != nil {
			f.t.Fatal(err)
		}
		switch frame := frame.(type) {
		case *http2.GoAwayFrame:
			f.t.Fatalf("the connection ends: %v %s", frame.ErrCode, frame.DebugData())
		case *http2.RSTStreamFrame:
			if frame.ErrCode != http2.ErrCodeNo {
				f.t.Fatalf("stream %d was reset: %v", frame.StreamID, frame.ErrCode)
			}
		}
		if h := frame.Header(); h.StreamID == stream && h.Flags.Has(http2.FlagDataEndStream) {
			return
		}
	}
}
