package proxy_test

import (
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	headRoot = "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n"
	pageHead = "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n"
	pageBody = "<p>hi\r\n"
)

// onHead responds to a HEAD with play, and to other requests with ok.
func onHead(play script) script {
	return func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			if r.Method == http.MethodHead {
				play(c)
			} else {
				c.write(ok)
			}
		}
	}
}

func TestOnlyAVisitorsHEADGivesUpItsConnection(t *testing.T) {
	t.Parallel()
	const ntlm = "HEAD / HTTP/1.1\r\nHost: a\r\nAuthorization: NTLM abcd\r\n\r\n"
	for name, row := range map[string]struct {
		request     string
		fromApp     bool
		connection  string
		connections int
	}{
		"a visitor":              {headRoot, false, "close", 2},
		"one who wants trailers": {"HEAD / HTTP/1.1\r\nHost: a\r\nTE: trailers\r\n\r\n", false, "close, TE", 2},
		"one with NTLM":          {ntlm, false, "", 1},
		"the app":                {headRoot, true, "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			up := newUpstream(t, onHead(func(c *far) { c.write(pageHead) }))
			c := dialRaw(t, newSidecar(t, to(up), func(s *setup) { s.fromApp = row.fromApp }).addr)
			c.send(row.request).head()
			_, connection, _ := strings.Cut(up.conn(0).got(), "\r\nConnection: ")
			connection, _, _ = strings.Cut(connection, "\r")
			expectOK(t, c.send(getRoot).response())
			if n := up.accepted(); n != row.connections || connection != row.connection {
				t.Errorf("the backend got %d connections, the first with Connection: %s", n, connection)
			}
		})
	}
}

// A reset would show in the app's log, and an early close would hold a port of the sidecar.
func TestBackendGetsTimeToCloseAfterAHEAD(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		ended := make(chan error, 1)
		sc := newSidecar(t, to(newUpstream(t, func(c *far) {
			c.request()
			c.write(pageHead + pageBody)
			ended <- c.awaitClose()
		})))
		began := time.Now()
		dialRaw(t, sc.addr).send(headRoot).head()
		if err := <-ended; errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the backend's connection has ended with %v", err)
		}
		expectElapsed(t, began, time.Second, time.Second/2)
	})
}

func TestBodyAfterAHEADFailsNoOtherRequest(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const gap = 400 * time.Millisecond
		sc := newSidecar(t, to(newUpstream(t, onHead(func(c *far) {
			c.write(pageHead)
			time.Sleep(gap)
			c.write(pageBody)
		}))))
		sc.ask(t, headRoot)
		time.Sleep(gap / 2)
		expectOK(t, sc.ask(t, postHello))
		time.Sleep(gap)
	})
}
