package proxy_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"outrider/sidecar/proxy"
)

// Every client got its response and goes on sending; the sidecar lingers for a limited
// number of them.
func TestLingeringConnectionsAreLimited(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const crowd, limit = 400, 256
		sc := newSidecar(t, routed(asked{route: func(*proxy.Request) proxy.Decision { return says("here") }}))
		for range crowd {
			c := dialRaw(t, sc.addr).send("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n")
			if a := c.response(); a.body != "here" {
				t.Fatalf("got %q", a.body)
			}
		}
		synctest.Wait()
		if n := sc.Clients(); n != limit {
			t.Errorf("%d clients are still connected, want %d", n, limit)
		}
	})
}

// Some clients send an empty line after the body. Closing with unread bytes causes a
// reset, which can destroy the response.
func TestUnreadBytesAfterTheLastRequestDoNotResetItsResponse(t *testing.T) {
	t.Parallel()
	for range 20 {
		goOn := make(chan struct{})
		app := newUpstream(t, func(c *far) {
			c.request()
			<-goOn
			c.write(ok)
		})
		s := newSidecar(t, to(app))
		c := dialRaw(t, s.addr).send("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 2\r\n\r\nhi")
		until(t, "the request is upstream", func() bool { return app.accepted() == 1 })
		c.send("\r\nand more")
		close(goOn)
		if got := c.response(); got.StatusCode != 200 {
			t.Fatalf("got %s", got.Status)
		}
		c.expectEnd()
	}
}

func TestUploadGoesOnWhileTheBackendReadsSlowlyAfterItsResponse(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const part, parts = 128 << 10, 16
		result := make(chan string, 1)
		up := newUpstream(t, func(c *far) {
			c.readUntil("\r\n\r\n")
			c.write(ok)
			var err error
			for i := 0; i < parts && err == nil; i++ {
				time.Sleep(1100 * time.Millisecond)
				_, err = io.CopyN(io.Discard, c.in, part)
			}
			result <- fmt.Sprint(err)
		})
		c := dialRaw(t, newSidecar(t, to(up)).addr)
		go c.send("PUT / HTTP/1.1\r\nHost: a\r\n" + lengthOf(strings.Repeat("x", parts*part)))
		expectOK(t, c.response())
		if got := heard(t, result); got != "<nil>" {
			t.Errorf("the backend did not get the whole body: %s", got)
		}
	})
}
