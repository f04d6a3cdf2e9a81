package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"golang.org/x/net/http2"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy"
)

// departures are the ways in which a client ends its connection after a complete request.
var departures = map[string]func(*client){
	"half-close": func(c *client) { c.fin() },
	"close":      (*client).close,
	"reset":      (*client).reset,
}

func streamIdle(d time.Duration) option {
	return policy(func(p *cluster.Policy) { p.StreamIdle = d })
}

// framings return a POST with this body.
var framings = map[string]func(body string) string{
	"length": func(body string) string { return "POST / HTTP/1.1\r\nHost: a\r\n" + lengthOf(body) },
	"chunks": func(body string) string {
		return fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	},
}

// losses returns the number of warnings about data that was not delivered.
func losses(log *logtest.Hook) (n int) {
	for _, e := range log.AllEntries() {
		if e.Level == logrus.WarnLevel && strings.Contains(e.Message, "cannot deliver") {
			n++
		}
	}
	return n
}

// beyondWindow is a body of which the end stays in the client's connection while the backend does not read.
var beyondWindow = strings.Repeat("x", memnet.Window*3/2)

func TestCompleteUploadIsDeliveredWithoutItsClient(t *testing.T) {
	faketime.Parallel(t)
	early := map[string]string{"silent": "", "after an early head": "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"}
	for departure, leave := range departures {
		for framing, post := range framings {
			for backend, head := range early {
				t.Run(departure+", "+framing+", "+backend, func(t *testing.T) {
					inMemory(t, func(t *testing.T) {
						up := newUpstream(t, func(c *far) {
							time.Sleep(10 * time.Second)
							c.write(head)
							time.Sleep(30 * time.Second)
							c.request()
							_ = c.awaitClose()
						})
						log, logs := logged()
						sc := newSidecar(t, to(up), logs, func(s *setup) { s.settings.Limits.HalfClosePause = time.Second })
						c := dialRaw(t, sc.addr).send(post(beyondWindow))
						leave(c)
						up.conn(0).expectGone()
						until(t, "no request to count as waiting", func() bool { return sc.cluster.Backends()[0].Counters().Waiting.Load() == 0 })
						if got := up.requests(); len(got) != 1 || got[0].body != beyondWindow || losses(log) != 0 {
							t.Errorf("the backend got %d bytes, and %d losses are logged", len(up.got()), losses(log))
						}
					})
				})
			}
		}
	}
}

func TestUploadThatTheBackendNeverTakesEndsAtItsTimeoutAndIsLogged(t *testing.T) {
	faketime.Parallel(t)
	for name, tunnel := range map[string]bool{"request": false, "tunnel": true} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				const limit = 20 * time.Second
				log, logs := logged()
				sc := newSidecar(t, to(newUpstream(t, func(c *far) { c.await(nil) })), logs, streamIdle(limit), func(s *setup) { s.tcp = tunnel })
				began := time.Now()
				c := dialRaw(t, sc.addr).send(framings["length"](beyondWindow))
				synctest.Wait()
				c.reset()
				sc.rest(t)
				expectElapsed(t, began, limit, limit+3*time.Second) // a write that has begun gets the limit once more
				if losses(log) != 1 {
					t.Errorf("%d losses are logged", losses(log))
				}
			})
		})
	}
}

func TestDeliveryWithoutAClientLeavesItsSlotToOthers(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, func(c *far) { c.await(nil) })
		sc := newSidecar(t, to(up), streamIdle(20*time.Second), func(s *setup) { s.policy.MaxInFlight = 1 })
		c := dialRaw(t, sc.addr).send(framings["length"](beyondWindow))
		synctest.Wait()
		c.reset()
		<-time.After(5 * time.Second)
		dialRaw(t, sc.addr).send(getRoot)
		if synctest.Wait(); sc.Active() != 2 {
			t.Errorf("%d requests are active, want the delivery and the new one", sc.Active())
		}
	})
}

func TestRequestOfAClientThatDisconnectsWaitsBrieflyForItsBackend(t *testing.T) {
	faketime.Parallel(t)
	for name, leave := range departures {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				up := newUpstream(t, answers(ok))
				sc := newSidecar(t, to(up), holds(never))
				sc.cluster.SetState(netaddr.TCP(up.addr), cluster.Down)
				c := dialRaw(t, sc.addr).send(postHello)
				synctest.Wait()
				leave(c)
				time.Sleep(usualSettings().Limits.HalfClose / 2)
				sc.cluster.SetState(netaddr.TCP(up.addr), cluster.Up)
				until(t, "the request", func() bool { return len(up.requests()) == 1 })
			})
		})
	}
}

func TestDataOfAClientThatDisconnectsOutlastsLostSYNs(t *testing.T) {
	faketime.Parallel(t)
	for name, silence := range map[string]time.Duration{"request": 1100 * time.Millisecond, "tunnel": 3100 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				up := newUpstream(t, answers(ok))
				time.AfterFunc(silence, memnet.Of(t).Silence(up.addr))
				sc := newSidecar(t, to(up), func(s *setup) { s.tcp, s.policy.Connect = name == "tunnel", 4*time.Second })
				dialRaw(t, sc.addr).send(postHello).fin()
				until(t, "the request", func() bool { return len(up.requests()) == 1 })
			})
		})
	}
}

func TestRequestIsNotRetriedLongAfterItsClientHasLeft(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		late := frames(t, func(f *framer) {
			for id := range f.requests() {
				if id == 1 {
					f.answer(id, "ok")
					continue
				}
				time.Sleep(10 * time.Second)
				f.reset(id, http2.ErrCodeRefusedStream)
			}
		})
		sc := newSidecar(t, at(late), speaking(cluster.HTTP2))
		expectOK(t, sc.ask(t, getRoot))
		began := time.Now()
		dialRaw(t, sc.addr).send(framings["length"](strings.Repeat("x", 100_000))).close()
		synctest.Wait()
		sc.rest(t)
		expectElapsed(t, began, 10*time.Second, time.Second)
	})
}

// The called sidecar has the whole request when the caller ends the stream.
func TestCallIsDeliveredWithoutItsClientUnlessItIsCancelled(t *testing.T) {
	faketime.Parallel(t)
	for name, cancels := range map[string]bool{"disconnected": false, "timed out": true} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				body := strings.Repeat("x", memnet.Window+50_000)
				complete := make(chan bool, 1)
				app := serving(t, func(_ http.ResponseWriter, r *http.Request) {
					time.Sleep(20 * time.Second)
					got, _ := io.ReadAll(r.Body)
					complete <- string(got) == body
				})
				called := newSidecar(t, at(app), func(s *setup) { s.settings.Name = "called" })
				caller := newSidecar(t, at(netip.MustParseAddrPort(called.addr)), policy(func(p *cluster.Policy) {
					p.Protocol, p.Sidecars, p.TLS = cluster.HTTP2, true, trusted()
					if p.TLS != nil {
						p.TLS.NextProtos = []string{"h2"}
					}
					if cancels {
						p.Response = 50 * time.Millisecond
					}
				}))
				if c := dialRaw(t, caller.addr).send(framings["length"](body)); !cancels {
					c.fin()
				}
				time.Sleep(30 * time.Second)
				until(t, "the request", func() bool { return len(complete) > 0 })
				if got := <-complete; got == cancels {
					t.Errorf("the app got the whole body: %t", got)
				}
			})
		})
	}
}

func TestDataThatFindsNoBackendBeforeItsClientIsGoneIsLogged(t *testing.T) {
	faketime.Parallel(t)
	for name, row := range map[string]struct {
		tunnel bool
		data   string
		losses int
	}{
		"write":        {data: postHello, losses: 1},
		"read":         {data: getRoot},
		"line":         {tunnel: true, data: "line\n", losses: 1},
		"a port check": {tunnel: true},
	} {
		for _, wait := range []string{"for a usable backend", "for a connection"} {
			t.Run(name+", "+wait, func(t *testing.T) {
				inMemory(t, func(t *testing.T) {
					log, logs := logged()
					backends := holds(never)
					if wait == "for a connection" {
						backends = at(deaf(t))
					}
					sc := newSidecar(t, backends, logs, func(s *setup) { s.tcp, s.policy.Connect = row.tunnel, 4*time.Second })
					c := dialRaw(t, sc.addr).send(row.data)
					c.fin()
					_, _ = c.rest()
					sc.rest(t)
					if losses(log) != row.losses {
						t.Errorf("%d losses are logged, want %d", losses(log), row.losses)
					}
				})
			})
		}
	}
}

func TestPipelinedWriteThatIsDroppedWithItsClientIsLogged(t *testing.T) {
	faketime.Parallel(t)
	for next, want := range map[string]int{postHello: 1, getRoot + postHello: 1, getRoot + getRoot: 0, "\r\n": 0} {
		t.Run(fmt.Sprintf("%.40q", next), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				log, logs := logged()
				sc := newSidecar(t, to(newWaiting(t, nil)), logs)
				c := dialRaw(t, sc.addr).send(postHello + next)
				c.fin()
				_, _ = c.rest()
				if losses(log) != want {
					t.Errorf("%d losses are logged, want %d", losses(log), want)
				}
			})
		})
	}
}

func TestUploadThatIsCutAfterASuccessIsLogged(t *testing.T) {
	faketime.Parallel(t)
	post := framings["length"](beyondWindow)
	for name, row := range map[string]struct {
		response, request string
		losses            int
	}{
		"the backend stalls":       {ok, post, 1},
		"the client breaks off":    {ok, post[:1000], 1},
		"the backend has declined": {unavailable, post, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				log, logs := logged()
				sc := newSidecar(t, logs, to(newUpstream(t, func(c *far) {
					c.readUntil("\r\n\r\n")
					c.write(row.response)
					c.await(nil)
				})))
				c := dialRaw(t, sc.addr).send(row.request)
				c.response()
				c.fin()
				sc.rest(t)
				if losses(log) != row.losses {
					t.Errorf("%d losses are logged, want %d", losses(log), row.losses)
				}
			})
		})
	}
}

func TestReportSaysThatARequestWasDeliveredWithoutItsClient(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		reported := make(chan string, 1)
		sc := newSidecar(t, to(newWaiting(t, nil)), func(s *setup) {
			s.settings.OnDone = func(_ *proxy.Request, s *summary.Request) { reported <- s.Err.Error() }
		})
		dialRaw(t, sc.addr).send(postHello).fin()
		if got := <-reported; got != "the client is gone: its request was delivered" {
			t.Errorf("the report says %q", got)
		}
	})
}

func TestUnreadDataOfAStreamCountsForTheBacklog(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		held := make(chan int64, 2)
		sc := newSidecar(t, routed(asked{route: func(r *proxy.Request) proxy.Decision {
			_ = r.Wait(func() error { time.Sleep(time.Second); return nil })
			held <- r.HeldByUpload()
			return says("ok")
		}}))
		for _, size := range []int{0, 16_000} {
			f := openFrames(t, sc.addr)
			f.beginCall(1, false)
			time.Sleep(time.Millisecond)
			_ = f.WriteData(1, false, make([]byte, size))
			f.hear(1)
		}
		if without, with := <-held, <-held; with-without < 16_000 {
			t.Errorf("the upload counts as %d bytes with unread data, and %d without", with, without)
		}
	})
}
