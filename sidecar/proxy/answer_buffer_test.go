package proxy_test

import (
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// export is longer than the network holds.
func export() string { return uploadText()[:6*memnet.Window] }

func bufferingResponses(dir string, size int64) option {
	return func(s *setup) {
		s.policy.BufferResponses = true
		inTemporaryDir(dir, size)(s)
	}
}

// exporting sends the export until the connection closes, and reports when it has.
func exporting(t *testing.T, fields string) (*upstream, <-chan struct{}) {
	done := make(chan struct{})
	return newUpstream(t, func(c *far) {
		defer close(done)
		c.request()
		c.write("HTTP/1.1 200 OK\r\n" + fields + "\r\n" + export())
	}), done
}

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// stall gets the head of a response, and lets a second pass.
func stall(t *testing.T, client *http.Client, sc *sidecar) io.ReadCloser {
	t.Helper()
	r, err := client.Do(newRequest2(t, http.MethodGet, "http://"+sc.addr, nil))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Body.Close() })
	time.Sleep(time.Second)
	return r.Body
}

func expectExport(t *testing.T, body io.Reader, whole bool) {
	t.Helper()
	if got, err := io.ReadAll(body); string(got) != export() || (err == nil) != whole {
		t.Errorf("got %d of %d bytes, and then %v", len(got), len(export()), err)
	}
}

func expectNothingKept(t *testing.T, sc *sidecar) {
	t.Helper()
	if synctest.Wait(); sc.Active() != 0 || sc.BufferedOnDisk() != 0 {
		t.Errorf("%d requests are active, with %d bytes on disk", sc.Active(), sc.BufferedOnDisk())
	}
}

func TestAStalledClientFreesItsBackendAndGetsEverything(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		smallWindow := newHTTP2Client(t)
		smallWindow.Transport.(*http.Transport).HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}
		for _, client := range []*http.Client{browse(t), smallWindow} {
			for _, fields := range []string{"", "Content-Length: " + strconv.Itoa(len(export())) + "\r\n", "X-Accel-Buffering: yes\r\n"} {
				app, done := exporting(t, fields)
				sc := newSidecar(t, to(app), bufferingResponses(t.TempDir(), 64<<20))
				body := stall(t, client, sc)
				if inFlight := sc.cluster.Load().InFlight; !isDone(done) || inFlight > 0 || sc.BufferedOnDisk() == 0 || sc.Buffered() > memnet.Window {
					t.Errorf("%q: %d in flight, with %d bytes on disk and %d in memory", fields, inFlight, sc.BufferedOnDisk(), sc.Buffered())
				}
				expectExport(t, body, true)
				expectNothingKept(t, sc)
			}
		}
	})
}

func TestStreamsAndOtherClustersAreNotBuffered(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for fields, buffers := range map[string]bool{"": false, "X-Accel-Buffering: No\r\n": true, "Content-Type: text/event-stream\r\n": true} {
			app, done := exporting(t, fields)
			sc := newSidecar(t, to(app), bufferingResponses(t.TempDir(), 64<<20), policy(func(p *cluster.Policy) { p.BufferResponses = buffers }))
			body := stall(t, browse(t), sc)
			if isDone(done) || sc.BufferedOnDisk() > 0 {
				t.Errorf("%q: %d bytes are on disk", fields, sc.BufferedOnDisk())
			}
			expectExport(t, body, true)
		}
	})
}

func TestWithoutRoomTheBackendWaitsAndTheResponseStaysWhole(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for dir, reason := range map[string]string{t.TempDir(): "is used up", os.DevNull: "not a directory"} {
			app, done := exporting(t, "")
			log, logging := logged()
			sc := newSidecar(t, to(app), bufferingResponses(dir, 1<<20), logging)
			body := stall(t, browse(t), sc)
			e := entriesAbout(log, "holds up its backend")
			if isDone(done) || sc.BufferedOnDisk() > 512<<10 || len(e) != 1 || !strings.Contains(e[0].Data["reason"].(string), reason) {
				t.Errorf("%d bytes are on disk, and the log has %v", sc.BufferedOnDisk(), e)
			}
			expectExport(t, body, true)
		}
	})
}

func TestResponsesLeaveHalfOfTheDiskToUploads(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, func(c *far) {
			if c.request().Method == http.MethodPut {
				c.write(ok)
				return
			}
			c.write("HTTP/1.1 200 OK\r\n\r\n" + export())
		})
		sc := newSidecar(t, to(app), buffering, bufferingResponses("", 0), onDisk(t.TempDir(), 2*heldOnDisk))
		stall(t, browse(t), sc)
		if sc.BufferedOnDisk() < heldOnDisk/2 {
			t.Errorf("the response has %d bytes on disk", sc.BufferedOnDisk())
		}
		expectOK(t, sc.exchange(t, putOf(heldOnDisk)))
	})
}

func TestAStalledClientGetsAllThatArrivedOfABrokenResponse(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app, _ := exporting(t, "Content-Length: 99999999\r\n")
		sc := newSidecar(t, to(app), bufferingResponses(t.TempDir(), 64<<20))
		body := stall(t, browse(t), sc)
		if inFlight := sc.cluster.Load().InFlight; inFlight > 0 {
			t.Errorf("%d requests are in flight", inFlight)
		}
		expectExport(t, body, false)
		expectNothingKept(t, sc)
	})
}

func TestAClientThatLeavesOrNeverReadsFreesTheDisk(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		pauses := func(c *far) {
			c.request()
			c.write("HTTP/1.1 200 OK\r\n\r\n" + export())
			_ = c.awaitClose()
		}
		for _, c := range []struct {
			leave func(*client)
			limit option
		}{
			{(*client).reset, streamIdle(5 * time.Second)},
			{func(*client) {}, streamIdle(5 * time.Second)},
			{(*client).fin, limited(func(l *proxy.Limits) { l.HalfClosePause = 5 * time.Second })},
		} {
			sc := newSidecar(t, to(newUpstream(t, pauses)), bufferingResponses(t.TempDir(), 64<<20), c.limit)
			client := dialRaw(t, sc.addr).send(getRoot)
			if time.Sleep(time.Second); sc.BufferedOnDisk() == 0 {
				t.Error("nothing is on disk")
			}
			c.leave(client)
			time.Sleep(11 * time.Second)
			expectNothingKept(t, sc)
		}
	})
}
