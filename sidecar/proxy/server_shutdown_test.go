package proxy_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"golang.org/x/net/http2"

	"outrider/integration/testkit/memnet"
)

// shutDown begins a graceful shutdown with a time limit.
func shutDown(t *testing.T, sc *sidecar, grace time.Duration) (over <-chan struct{}) {
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	t.Cleanup(cancel)
	done := make(chan struct{})
	go func() {
		defer close(done)
		sc.Shutdown(ctx)
	}()
	return done
}

func TestShutdownClosesIdleConnectionsAtOnce(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	fresh, used := dialRaw(t, sc.addr), dialRaw(t, sc.addr)
	expectOK(t, used.send(getRoot).response())
	until(t, "both clients", func() bool { return sc.Clients() == 2 })
	sc.rest(t)
	over := shutDown(t, sc, patience)
	fresh.expectEnd()
	used.expectEnd()
	<-over
	up.conn(0).expectGone()
	if nc, err := net.Dial("tcp", sc.addr); err == nil {
		_ = nc.Close()
		t.Error("a new connection was accepted")
	}
}

func TestShutdownFinishesActiveRequests(t *testing.T) {
	scenario(t, func(t *testing.T) {
		answer := make(chan struct{})
		up := newWaiting(t, answer)
		sc := newSidecar(t, to(up))
		idle := dialRaw(t, sc.addr)
		busy := dialRaw(t, sc.addr).send(getRoot + getRoot)
		up.conn(0)
		until(t, "both clients", func() bool { return sc.Clients() == 2 })
		over := shutDown(t, sc, patience)
		idle.expectEnd()
		close(answer)
		a := busy.response()
		expectOK(t, a)
		if !a.Close {
			t.Error("the response does not say that the connection ends")
		}
		busy.expectEnd()
		<-over
		up.conn(0).expectGone()
		if n := len(up.requests()); n != 1 {
			t.Errorf("the upstream got %d requests, want only the one that was under way", n)
		}
	})
}

func TestDrainClosesConnectionsButAcceptsNewOnes(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	old := dialRaw(t, sc.addr)
	expectOK(t, old.send(getRoot).response())
	sc.Drain()
	for _, c := range []*client{old, dialRaw(t, sc.addr)} {
		expectLastResponse(t, c)
	}
}

// A client that has just connected, or has just got a response, may be sending a request.
func TestShutdownAnswersRequestsThatWereAlreadySent(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		used, fresh := dialRaw(t, sc.addr), dialRaw(t, sc.addr)
		expectOK(t, used.send(getRoot).response())
		synctest.Wait()
		over := shutDown(t, sc, patience)
		<-time.After(200 * time.Millisecond)
		for _, c := range []*client{used, fresh} {
			expectLastResponse(t, c)
		}
		<-over
	})
}

// The client pauses for longer than a shutdown waits for idle connections.
func TestShutdownWaitsForAHandshakeThatHasBegun(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		ln := listen(t)
		listener := encrypting(t, sc.listener, ln)
		go func() { _ = sc.Serve(ln, listener) }()
		nc, err := memnet.Of(t).Dial(t.Context(), "tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		over := shutDown(t, sc, patience)
		<-time.After(900 * time.Millisecond)
		secure := tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
		c := &client{raw: raw{t, secure}, in: bufio.NewReader(secure)}
		expectLastResponse(t, c)
		c.close()
		<-over
	})
}

// expectLastResponse sends a request, and expects a response that announces the end of the connection.
func expectLastResponse(t *testing.T, c *client) {
	t.Helper()
	a := c.send(getRoot).response()
	if expectOK(t, a); !a.Close {
		t.Error("the response does not say that the connection ends")
	}
	c.expectEnd()
}

func TestShutdownLetsABodyFinish(t *testing.T) {
	t.Parallel()
	rest := make(chan struct{})
	up := newUpstream(t, func(c *far) {
		c.request()
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nok")
		c.await(rest)
		c.write("ok")
	})
	sc := newSidecar(t, to(up))
	idle := dialRaw(t, sc.addr)
	until(t, "the client", func() bool { return sc.Clients() == 1 })
	c := dialRaw(t, sc.addr).send(getRoot)
	c.head()
	over := shutDown(t, sc, patience)
	idle.expectEnd()
	close(rest)
	c.expect("okok")
	c.expectEnd() // its head was sent before the shutdown
	<-over
}

func TestShutdownWaitsForOpenTunnels(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.readUntil("\r\n\r\n")
		c.write(upgraded)
		c.readUntil("more")
		c.write("answer")
		_ = c.awaitClose()
	})
	sc := newSidecar(t, to(up))
	c := dialRaw(t, sc.addr).send(upgrading)
	c.head()
	over := shutDown(t, sc, patience)
	until(t, "nobody is let in any more", func() bool {
		nc, err := net.Dial("tcp", sc.addr)
		if err == nil {
			_ = nc.Close()
		}
		return err != nil
	})
	c.send("more").expect("answer")
	select {
	case <-over:
		t.Error("the sidecar has ended before the tunnel")
	default:
	}
	c.close()
	<-over
}

func TestShutdownAbortsRequestsAtItsDeadline(t *testing.T) {
	scenario(t, func(t *testing.T) {
		up := newUpstream(t, func(c *far) {
			switch head := c.readUntil("\r\n\r\n"); {
			case strings.Contains(head, "Upgrade"):
				c.write(upgraded)
			case strings.Contains(head, "/body"):
				c.write("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nok")
			}
			_ = c.awaitClose()
		})
		sc := newSidecar(t, to(up))
		requests := map[string]string{
			"a response head": getRoot,
			"a body":          "GET /body HTTP/1.1\r\nHost: a\r\n\r\n",
			"an upload":       "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nhello",
			"a tunnel":        upgrading,
			"a head":          "GET / HTTP/1.1\r\nHost",
		}
		clients := make(map[string]*client)
		for name, request := range requests {
			clients[name] = dialRaw(t, sc.addr).send(request)
		}
		clients["a body"].head()
		clients["a tunnel"].head()
		until(t, "all of them", func() bool { return up.accepted() == 4 && sc.Active() == 5 })
		<-shutDown(t, sc, 100*time.Millisecond)
		for name, c := range clients {
			if rest, err := c.rest(); strings.HasPrefix(rest, "HTTP/1.1 2") {
				t.Errorf("who waited for %s got %q and then %v", name, rest, err)
			}
		}
		for i := range up.accepted() {
			up.conn(i).expectGone()
		}
		if sc.Clients() != 0 || sc.Active() != 0 {
			t.Errorf("there are still %d clients and %d exchanges", sc.Clients(), sc.Active())
		}
	})
}

func TestShutdownDoesNotWaitForAStuckRoute(t *testing.T) {
	t.Parallel()
	router, option := newSticky(t, 20*time.Millisecond)
	sc := newSidecar(t, option)
	c := dialRaw(t, sc.addr)
	expectBody(t, c.send(stuck).response(), "overdue")
	over := shutDown(t, sc, 50*time.Millisecond)
	c.expectEnd()
	<-over
	router.let()
}

func TestShutdownLeaksNothing(t *testing.T) {
	before := goleak.IgnoreCurrent()
	t.Run("a sidecar at work", func(t *testing.T) {
		up := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(up), at(refusing(t)))
		for range 3 {
			c := dialRaw(t, sc.addr).send(getRoot + postHello)
			expectOK(t, c.response())
			expectOK(t, c.response())
		}
		echo := newSidecar(t, at(serving(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })))
		a := echo.ask(t, "POST / HTTP/1.1\r\nHost: a\r\n"+lengthOf(strings.Repeat("x", 1<<20)))
		if len(a.body) != 1<<20 {
			t.Errorf("%d bytes came back", len(a.body))
		}
	})
	if err := goleak.Find(before); err != nil {
		t.Error(err)
	}
}

func TestDrainAsksAnIdleHTTP2ClientToReconnect(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t)
		f := openFrames(t, sc.addr)
		time.Sleep(time.Second)
		sc.Drain()
		for {
			frame, err := f.ReadFrame()
			if err != nil {
				t.Fatalf("no GOAWAY: %v", err)
			}
			if frame.Header().Type == http2.FrameGoAway {
				return
			}
		}
	})
}
