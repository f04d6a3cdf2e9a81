package proxy_test

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/proxy"
)

// newPatientSidecar returns a sidecar that buffers on disk, with the default times for pauses. It has no
// TLS, which would change what its limits allow.
func newPatientSidecar(t *testing.T, options ...option) *sidecar {
	patient := func(s *setup) {
		s.settings.Limits.HeadTimeout, s.settings.Limits.DiskPause, s.cleartext = 10*time.Second, time.Minute, true
	}
	return newSidecar(t, append([]option{at(serving(t, reportLength)), buffering, onDisk(t.TempDir(), heldOnDisk), patient}, options...)...)
}

// pausedAt is the number of bytes after which an upload of twice that length pauses.
const pausedAt = 60_000

func pauseUpload(t *testing.T, sc *sidecar) *client { return beginUpload(t, sc, pausedAt, 2*pausedAt) }

func finishUpload(t *testing.T, c *client) {
	t.Helper()
	if a := c.send(uploadText()[pausedAt : 2*pausedAt]).response(); a.body != "read 120000 of 120000." {
		t.Errorf("got %d, %q", a.StatusCode, a.body)
	}
}

func expectWholeUpload(t *testing.T, sc *sidecar, size int) {
	t.Helper()
	if a := beginUpload(t, sc, size, size).response(); a.body != fmt.Sprintf("read %d of %d.", size, size) {
		t.Errorf("got %d, %q", a.StatusCode, a.body)
	}
}

func TestOnlyABodyOnDiskMayPauseForAMinute(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, began := newPatientSidecar(t), time.Now()
		short, returns, silent := beginUpload(t, sc, 10, 20), pauseUpload(t, sc), pauseUpload(t, sc)
		expectRefusal(t, short.response(), 408, "timeout after 10s")
		expectElapsed(t, began, 10*time.Second, time.Second)
		<-time.After(49 * time.Second)
		finishUpload(t, returns)
		expectRefusal(t, silent.response(), 408, "timeout after 1m0s")
		expectElapsed(t, began, time.Minute, time.Second)
	})
}

func TestAPausedUploadOverHTTP2NeedNotAnswerAPing(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newPatientSidecar(t)
		f := openFrames(t, sc.addr)
		_ = f.nc.SetDeadline(time.Now().Add(time.Hour))
		_ = f.head(1, false, ":method", "PUT", ":scheme", "http", ":authority", "a", ":path", "/", "content-length", "120000")
		for sent := 0; sent < 2*pausedAt; sent += 10_000 {
			if sent == pausedAt {
				<-time.After(59 * time.Second)
			}
			_ = f.WriteData(1, sent+10_000 == 2*pausedAt, []byte(uploadText()[sent:][:10_000]))
		}
		for {
			frame, err := f.ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			if data, ok := frame.(*http2.DataFrame); ok {
				if got := string(data.Data()); got != "read 120000 of 120000." {
					t.Errorf("got %q", got)
				}
				return
			}
		}
	})
}

func TestTheOldestPausedUploadGivesWayToAnotherRequest(t *testing.T) {
	for name, row := range map[string]struct {
		limit func(*proxy.Limits)
		size  int
	}{
		"disk":        {func(*proxy.Limits) {}, heldOnDisk - pausedAt},
		"connections": {func(l *proxy.Limits) { l.Connections = 2 }, 10},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := newPatientSidecar(t, limited(row.limit))
				oldest := pauseUpload(t, sc)
				<-time.After(time.Second)
				newer := pauseUpload(t, sc)
				<-time.After(8 * time.Second)
				early := beginUpload(t, sc, row.size, row.size)
				expectRefusal(t, early.response(), 503, "limits.")
				early.close()
				<-time.After(3 * time.Second)
				expectWholeUpload(t, sc, row.size)
				expectRefusal(t, oldest.response(), 408, "other requests need the room")
				finishUpload(t, newer)
			})
		})
	}
}

// pauseUploads returns a sidecar with so many paused uploads. Some twenty fill its memory.
func pauseUploads(t *testing.T, n int, options ...option) *sidecar {
	sc := newPatientSidecar(t, append(options, limited(func(l *proxy.Limits) { l.Memory, l.Disk = 1<<20, 1<<30 }))...)
	for range n {
		pauseUpload(t, sc)
	}
	return sc
}

func TestPausedUploadsGiveWayAsFarAsMemoryIsShort(t *testing.T) {
	for name, row := range map[string]struct {
		paused, left int
		otherBytes   int64
	}{
		"plentiful": {paused: 5, left: 5},
		"short":     {paused: 15, left: 14},
		"used up":   {paused: 24, otherBytes: 64 << 10}, // more than the first eviction frees
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				var memory *budget.Budget
				sc := pauseUploads(t, row.paused, func(s *setup) { memory = s.options.Loop.Budget() })
				memory.Charge(row.otherBytes)
				defer memory.Release(row.otherBytes)
				<-time.After(11 * time.Second)
				if sc.Active() != row.paused {
					t.Fatalf("%d uploads are left, although no request has come", sc.Active())
				}
				began := time.Now()
				expectWholeUpload(t, sc, heldOnDisk)
				expectElapsed(t, began, 0, 0)
				if synctest.Wait(); sc.Clients()-1 != row.left {
					t.Errorf("%d uploads are left", sc.Clients()-1)
				}
			})
		})
	}
}

func TestNoUploadPausesWhileARequestWaitsForMemory(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := pauseUploads(t, 24)
		<-time.After(time.Second)
		began := time.Now()
		expectWholeUpload(t, sc, heldOnDisk)
		expectElapsed(t, began, 9*time.Second, time.Second/2)
	})
}

func TestAStreamThatGivesWayGets408(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, status := newPatientSidecar(t), make(chan int)
		rest, _ := io.Pipe()
		go func() {
			status <- statusOfUpload(t, newHTTP2Client(t), sc, struct {
				io.Reader
				io.Closer
			}{io.MultiReader(withLength(2*pausedAt), rest), rest})
		}()
		synctest.Wait()
		<-time.After(11 * time.Second)
		began := time.Now()
		expectWholeUpload(t, sc, heldOnDisk)
		if got := <-status; got != 408 {
			t.Errorf("got %d", got)
		}
		expectElapsed(t, began, 0, time.Second)
	})
}

func TestAStopWaitsForNoUploadBeyondTheHeadTimeout(t *testing.T) {
	for silent, wait := range map[time.Duration]time.Duration{17 * time.Second: 0, 7 * time.Second: 3 * time.Second} {
		t.Run(silent.String(), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := newPatientSidecar(t)
				c := pauseUpload(t, sc)
				<-time.After(silent)
				began := time.Now()
				<-shutDown(t, sc, 8*time.Second)
				expectElapsed(t, began, wait, time.Second/2)
				expectRefusal(t, c.response(), 408, "the sidecar is stopping")
			})
		})
	}
}

func TestADrainOfTheAppLeavesPausedUploadsAlone(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newPatientSidecar(t)
		settings := sc.listener.Settings()
		settings.App, settings.OnlyApp = sc.cluster, true
		sc.listener.Set(settings)
		before := pauseUpload(t, sc)
		<-time.After(17 * time.Second)
		sc.DrainApp()
		after := pauseUpload(t, sc)
		<-time.After(17 * time.Second)
		finishUpload(t, before)
		finishUpload(t, after)
	})
}
