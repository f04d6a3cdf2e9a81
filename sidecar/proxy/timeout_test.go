package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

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
			if got := log.AllEntries(); len(got) != want || want > 0 && !strings.Contains(got[0].Message, "raise timeouts.response") {
				t.Errorf("%v: the log has %v", timeout, got)
			}
		}
	})
}
