//go:build !portable

package app_test

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

func TestASlowHTTP2ClientGetsAllOfItsLastResponse(t *testing.T) {
	t.Parallel()
	const size = 32 << 10 // more than the client's socket takes, and less than the sidecar's
	for _, c := range []struct {
		name     string
		leave    func(pod)
		complete bool // the sidecar has written all of the response before it begins to leave
	}{
		{"a drain during the request", pod.drain, false},
		{"a drain after it", pod.drain, true},
		{"a shutdown during the request", pod.beginShutdown, false},
		{"a shutdown after it", pod.beginShutdown, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			own, arrived, respond := newBackend(t, "app"), make(chan struct{}), make(chan struct{})
			own.does(func(w http.ResponseWriter, _ *http.Request) {
				close(arrived)
				<-respond
				_, _ = w.Write(make([]byte, size))
			})
			p := pod{start(t, fmt.Sprintf("app: %q\nshutdown: { drain: 0s, grace: 1m }\n", own.addr)), own}
			frames := p.requestWithSmallBuffer()
			<-arrived
			if c.complete {
				close(respond)
				p.awaitIdle()
				c.leave(p)
			} else {
				c.leave(p)
				close(respond)
			}
			witness := startPod(t)
			witness.drain()
			witness.dial(toApp).awaitClose() // the time for idle connections has passed

			received := 0
			err := frames.WriteWindowUpdate(0, size)
			for err == nil { // until the sidecar closes the connection
				var frame http2.Frame
				frame, err = frames.ReadFrame()
				if data, ok := frame.(*http2.DataFrame); ok {
					received += len(data.Data())
				}
			}
			if timeout, ok := err.(net.Error); received != size || ok && timeout.Timeout() { //nolint:errorlint // never wrapped
				t.Errorf("%d of %d bytes, then %v", received, size, err)
			}
		})
	}
}

func (p pod) beginShutdown() { go p.end() }

// requestWithSmallBuffer sends a GET over HTTP/2, from a socket that takes only a few KiB until it is read.
func (p pod) requestWithSmallBuffer() *http2.Framer {
	p.t.Helper()
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10) })
	}}
	conn, err := dialer.Dial("tcp", p.addr)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))

	var head bytes.Buffer
	fields := hpack.NewEncoder(&head)
	for name, value := range map[string]string{":method": "GET", ":scheme": "http", ":authority": "shop", ":path": "/"} {
		_ = fields.WriteField(hpack.HeaderField{Name: name, Value: value})
	}
	request := bytes.NewBufferString(http2.ClientPreface)
	frames := http2.NewFramer(request, nil)
	_ = frames.WriteSettings()
	_ = frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: head.Bytes(), EndStream: true, EndHeaders: true})
	if _, err := request.WriteTo(conn); err != nil {
		p.t.Fatal(err)
	}
	return http2.NewFramer(conn, conn)
}
