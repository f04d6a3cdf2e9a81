package proxy_test

import (
	"bufio"
	"crypto/tls"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/proxy"
)

// closeAtStop begins to close a listener as a stop does. The result lets time pass, in which Close must not return,
// because the app would then be stopped.
func closeAtStop(t *testing.T, sc *sidecar, l *proxy.Listener) (pass func(time.Duration)) {
	synctest.Wait()
	sc.Drain()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		sc.Close(l)
	}()
	t.Cleanup(func() { <-closed })
	return func(span time.Duration) {
		t.Helper()
		select {
		case <-time.After(span):
		case <-closed:
			t.Fatal("Close has not waited for the request")
		}
	}
}

func TestAStopAwaitsARequestThatIsOnItsWay(t *testing.T) {
	for name, used := range map[string]bool{"first": false, "next": true} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := newSidecar(t, to(newUpstream(t, answers(ok))))
				c := dialRaw(t, sc.addr)
				if used {
					<-time.After(time.Second)
					expectOK(t, c.send(getRoot).response())
				}
				pass := closeAtStop(t, sc, sc.listener)
				pass(200 * time.Millisecond)
				if _, err := memnet.Of(t).Dial(t.Context(), "tcp", sc.addr); err == nil {
					t.Error("a new connection was accepted")
				}
				expectLastResponse(t, c)
			})
		})
	}
}

func TestAStopAwaitsATLSHandshakeAndItsRequest(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, ln := newSidecar(t, to(newUpstream(t, answers(ok)))), listen(t)
		listener := encrypting(t, sc.listener, ln)
		go func() { _ = sc.Serve(ln, listener) }()
		nc, err := memnet.Of(t).Dial(t.Context(), "tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		pass := closeAtStop(t, sc, listener)
		pass(900 * time.Millisecond)
		secure := tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
		defer secure.Close()
		if err := secure.Handshake(); err != nil {
			t.Fatal(err)
		}
		pass(200 * time.Millisecond)
		expectLastResponse(t, &client{raw: raw{t, secure}, in: bufio.NewReader(secure)})
	})
}

func TestAStopAwaitsAStreamThatCrossesItsGoAway(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		sc.Drain()
		f := openFrames(t, sc.addr)
		await := func(kind http2.FrameType) {
			for {
				frame, err := f.ReadFrame()
				if err != nil {
					t.Fatalf("no %v: %v", kind, err)
				}
				if frame.Header().Type == kind {
					return
				}
			}
		}
		<-time.After(time.Second)
		pass := closeAtStop(t, sc, sc.listener)
		await(http2.FrameGoAway)
		pass(200 * time.Millisecond)
		_ = f.head(1, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/")
		await(http2.FrameData)
	})
}

func TestAStopDoesNotWaitForAClientThatHasLongBeenIdle(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		idle := dialRaw(t, sc.addr)
		expectOK(t, idle.send(getRoot).response())
		<-time.After(time.Second)
		began := time.Now()
		sc.Drain()
		sc.Close(sc.listener)
		idle.expectEnd()
		expectElapsed(t, began, 0, 20*time.Millisecond)
	})
}

func TestAStopGivesASilentTLSClientItsGraceOnlyOnce(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, ln := newSidecar(t), listen(t)
		listener := encrypting(t, sc.listener, ln)
		go func() { _ = sc.Serve(ln, listener) }()
		silent, err := memnet.Of(t).Dial(t.Context(), "tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		<-time.After(2 * time.Second)
		began := time.Now()
		sc.Drain()
		go sc.Close(sc.listener) // a stop closes all listeners at once, and this one may have TLS too
		sc.Close(listener)
		sc.Shutdown(within(t))
		expectElapsed(t, began, time.Second, 100*time.Millisecond)
	})
}
