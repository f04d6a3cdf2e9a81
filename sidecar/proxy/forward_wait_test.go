package proxy_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/cluster"
)

func responseTimeout(d time.Duration) option {
	return policy(func(p *cluster.Policy) { p.Response = d })
}

func TestTheResponseTimeoutBoundsTheWholeHead(t *testing.T) {
	const timeout = 10 * time.Second
	for name, row := range map[string]struct {
		first, again string
		every        time.Duration
	}{
		"a line a second":   {"HTTP/1.1 200 OK\r\n", "X-Step: 1\r\n", time.Second},
		"a byte at a time":  {"HTTP/1.1 200 OK\r\nX-Long: ", "x", 5 * time.Millisecond},
		"interim responses": {"", "HTTP/1.1 102 Processing\r\n\r\n", time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				up := newUpstream(t, func(c *far) {
					c.request()
					c.write(row.first)
					for ticks := time.Tick(row.every); ; c.write(row.again) {
						select {
						case <-ticks:
						case <-c.gone:
							return
						}
					}
				})
				sc := newSidecar(t, to(up), responseTimeout(timeout))
				began := time.Now()
				a := sc.exchange(t, "GET / HTTP/1.0\r\n\r\n") // gets no interim responses
				expectFault(t, a, http.StatusGatewayTimeout, "http_response_timeout")
				expectElapsed(t, began, timeout, time.Second)
			})
		})
	}
}

func TestTheResponseTimeoutBeginsAtTheEndOfTheRequest(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		up := newUpstream(t, func(c *far) {
			c.readUntil("\r\n\r\n")
			c.write("HTTP/1.1 100 Continue\r\n\r\n")
			_ = c.awaitClose()
		})
		sc := newSidecar(t, to(up), responseTimeout(timeout))
		c := dialRaw(t, sc.addr).send("PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
		c.head()
		c.send("a")
		time.Sleep(3 * timeout)
		c.send("b")
		ended := time.Now()
		expectFault(t, c.response(), http.StatusGatewayTimeout, "http_response_timeout")
		expectElapsed(t, ended, timeout, time.Second)
	})
}

func TestHalfCloseBeforeTheHeadCancelsAResponseThatPauses(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const pause = 15 * time.Second
		told := new(failures)
		up := newUpstream(t, func(c *far) {
			c.request()
			time.Sleep(300 * time.Millisecond)
			c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
			_ = c.awaitClose()
		})
		sc := newSidecar(t, to(up), told.option(), func(s *setup) { s.settings.Limits.HalfClosePause = pause })
		began := time.Now()
		dialRaw(t, sc.addr).send(getRoot).fin()
		up.conn(0).expectGone()
		expectElapsed(t, began, pause, time.Second)
		if errs := told.all(); len(errs) != 0 {
			t.Errorf("the backend is blamed: %v", errs)
		}
	})
}

func TestAnEarlyResponseReachesAnHTTP2ClientWhileTheUploadWaits(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const delay = 300 * time.Millisecond
		app := frames(t, func(f *framer) {
			for id := range f.requests() { // it never opens its window again
				time.Sleep(delay)
				f.answer(id, "accepted")
			}
		})
		sc := newSidecar(t, at(app), speaking(cluster.HTTP2))
		began := time.Now()
		request := newRequest2(t, http.MethodPost, "http://"+sc.addr, strings.NewReader(strings.Repeat("x", 120_000)))
		if _, body := ask2(t, newHTTP2Client(t), request); body != "accepted" {
			t.Errorf("got %q", body)
		}
		expectElapsed(t, began, delay, delay)
	})
}

// A short body is written by the task that also waits for the response and watches the client.
func TestShortBodyThatAnHTTP2BackendDoesNotReadBlocksNothing(t *testing.T) {
	for name, answers := range map[string]bool{"the client leaves": false, "the backend answers early": true} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				app := frames(t, func(f *framer) {
					f.allow(1)
					for id := range f.requests() {
						if id == 1 || answers {
							f.answer(id, "ok")
						}
					}
				})
				sc := newSidecar(t, at(app), speaking(cluster.HTTP2), streamIdle(10*time.Second))
				expectOK(t, sc.ask(t, getRoot))
				c := dialRaw(t, sc.addr).send(postHello)
				if answers {
					expectOK(t, c.response())
					return
				}
				until(t, "the request", func() bool { return sc.Active() == 1 })
				c.reset()
				sc.rest(t)
			})
		})
	}
}
