package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

func TestEachPieceOfAnUploadRestartsTheTimeout(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newWaiting(t, nil)), deciding(proxy.Decision{Timeout: 2 * time.Second}))
		for _, length := range []int{10, 11} { // the backend is silent after the last byte, or the client before it
			c, began := beginUpload(t, sc, 0, length), time.Now()
			_, _ = io.Copy(c.nc, &trickle{10, time.Second})
			expectRefusal(t, c.response(), 504, "the timeout of this request")
			expectElapsed(t, began, 12*time.Second, time.Second)
		}
	})
}

func TestTimeoutOfADecisionExtendsOnlyADefault(t *testing.T) {
	faketime.Parallel(t)
	for isDefault, want := range map[bool]time.Duration{true: 20 * time.Second, false: 10 * time.Second} {
		t.Run(want.String(), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				short := policy(func(p *cluster.Policy) {
					p.Response, p.ResponseByDefault, p.StreamIdle = 10*time.Second, isDefault, 10*time.Second
				})
				sc := newSidecar(t, to(newWaiting(t, nil)), short, deciding(proxy.Decision{Timeout: 20 * time.Second}))
				began := time.Now()
				expectRefusal(t, sc.ask(t, getRoot), 504, "timeout")
				expectElapsed(t, began, want, time.Second)
			})
		})
	}
}

func TestAnUnbufferedUploadWaitsForItsTurn(t *testing.T) {
	faketime.Parallel(t)
	timeout, idle := deciding(proxy.Decision{Timeout: 10 * time.Second}), streamIdle(10*time.Second)
	for name, c := range map[string]struct {
		limit               option
		length              int64
		otherPieces, status int
		want                time.Duration
	}{
		"timeout until data ends":      {timeout, 1 << 20, 5, 504, 35 * time.Second},
		"timeout for five minutes":     {timeout, 1 << 20, 70, 504, 5 * time.Minute},
		"stream_idle until data ends":  {idle, 1 << 20, 5, 408, 35 * time.Second},
		"stream_idle for five minutes": {idle, 1 << 20, 70, 408, 5 * time.Minute},
		"not without a length":         {idle, -1, 5, 408, 10 * time.Second},
		"not behind a load balancer":   {func(s *setup) { timeout(s); trusting(s) }, 1 << 20, 5, 504, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				app := serving(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
				sc := newSidecar(t, at(app), streamIdle(time.Hour), c.limit)
				client, other, began := newHTTP2Client(t), make(chan int, 1), time.Now()
				go func() { other <- statusOfUpload(t, client, sc, &trickle{c.otherPieces, 5 * time.Second}) }()
				synctest.Wait()
				silent, _ := io.Pipe()
				request := newRequest2(t, http.MethodPost, "http://"+sc.addr, silent).WithContext(t.Context())
				request.ContentLength = c.length
				r, err := client.Transport.RoundTrip(request)
				if err != nil {
					t.Fatal(err)
				}
				defer r.Body.Close()
				expectElapsed(t, began, c.want, time.Second)
				if steady := <-other; r.StatusCode != c.status || steady != 200 {
					t.Errorf("the silent stream got %d, and the steady one %d", r.StatusCode, steady)
				}
			})
		})
	}
}

func TestTheTimeoutDoesNotCutABodyFromTheDiskThatTheBackendReads(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := serving(t, func(_ http.ResponseWriter, r *http.Request) {
			for err := error(nil); err == nil; time.Sleep(200 * time.Millisecond) {
				_, err = io.CopyN(io.Discard, r.Body, 100_000)
			}
		})
		sc := newSidecar(t, at(app), buffering, onDisk(t.TempDir(), 3<<20), deciding(proxy.Decision{Timeout: 3 * time.Second}))
		if got := statusOfUpload(t, browse(t), sc, withLength(3<<20)); got != 200 {
			t.Errorf("got %d", got)
		}
	})
}

func TestMessagesDoNotRestartTheTimeoutOfAGRPCCall(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := frames(t, func(f *framer) {
			for id := range f.requests() {
				f.readData(5)
				f.answer(id, "")
			}
		})
		sc := newSidecar(t, at(app), speaking(cluster.HTTP2), deciding(proxy.Decision{Timeout: 2500 * time.Millisecond}))
		call := newRequest2(t, http.MethodPost, "http://"+sc.addr, &trickle{5, time.Second})
		call.Header.Set("Content-Type", "application/grpc")
		if r, _ := ask2(t, newHTTP2Client(t), call); r.Header.Get("Grpc-Status") != "4" {
			t.Errorf("got %v", r.Header)
		}
		time.Sleep(5 * time.Second) // for the remaining pauses of the body
	})
}

func TestATimeoutAboveTheClustersIsLoggedOnce(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for timeout, want := range map[time.Duration]int{time.Minute: 0, time.Minute + 1: 1} {
			log, logging := logged()
			sc := newSidecar(t, to(newUpstream(t, answers(ok))), logging, responseTimeout(time.Minute), deciding(proxy.Decision{Timeout: timeout}))
			for range 2 {
				expectOK(t, sc.exchange(t, getRoot))
				time.Sleep(time.Minute)
			}
			if got := log.AllEntries(); len(got) != want || want > 0 && !strings.Contains(got[0].Message, "timeouts.response") {
				t.Errorf("%v: the log has %v", timeout, got)
			}
		}
	})
}
