package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/source/cassette"
	"outrider/sidecar/proxy"
)

// heldOnDisk is Limits.Disk in most tests. So a second upload of this size shows that the first has freed its space.
const heldOnDisk = 300_000

func onDisk(dir string, budget int64) option {
	return limited(func(l *proxy.Limits) { l.DiskDir, l.Disk = dir, budget })
}

// beginUpload sends the first bytes of a body with a length, and waits until the sidecar has handled them.
func beginUpload(t *testing.T, sc *sidecar, sent, length int) *client {
	t.Helper()
	defer synctest.Wait()
	return dialRaw(t, sc.addr).send(fmt.Sprintf("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", length, uploadText()[:sent]))
}

func expectRefusal(t *testing.T, a *answer, status int, text string) {
	t.Helper()
	if a.StatusCode != status || !strings.Contains(a.body, text) {
		t.Errorf("got %d, %q; want %d, %q", a.StatusCode, a.body, status, text)
	}
}

func TestTheDiskBuffersBodiesUpToItsBudget(t *testing.T) {
	withUploaders(t, func(t *testing.T, u uploader) {
		sc := u.sidecar(at(u.backend(reportLength)), onDisk(t.TempDir(), heldOnDisk))
		u.put(sc, inChunks(heldOnDisk+1), 413, "300000 bytes (limits.disk_buffers)")
		u.putWhole(sc, 0, 5, heldInMemory, heldInMemory+1, heldOnDisk)
	})
}

func TestOnlyReceivedBytesCountForTheDiskAndABrokenUploadFreesThem(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(app), buffering, onDisk(t.TempDir(), heldOnDisk))
		expectRefusal(t, beginUpload(t, sc, 0, heldOnDisk+1).response(), 413, "limits.disk_buffers")
		paused := beginUpload(t, sc, 100_000, heldOnDisk)
		expectOK(t, beginUpload(t, sc, 200_000, 200_000).response())
		expectRefusal(t, beginUpload(t, sc, 210_000, 210_000).response(), 503, "limits.disk_buffers is used up")
		paused.close()
		synctest.Wait()
		expectOK(t, beginUpload(t, sc, heldOnDisk, heldOnDisk).response())
		if n := strings.Count(app.got(), "PUT / HTTP"); n != 2 {
			t.Errorf("the backend saw %d requests, want the two complete ones", n)
		}
	})
}

func TestABrokenDiskRefusesOnlyBodiesThatDoNotFitInMemory(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))), buffering, halfAMegabyteForBodies, onDisk(os.DevNull, heldOnDisk))
		expectOK(t, beginUpload(t, sc, 512<<10, 512<<10).response())
		beginUpload(t, sc, 512<<10-1, 512<<10) // takes all memory for bodies
		expectRefusal(t, beginUpload(t, sc, 20_000, 20_000).response(), 503, "state_dir: not a directory")
		expectOK(t, beginUpload(t, sc, 10_000, 10_000).response())
	})
}

func TestARetrySendsTheWholeBodyFromTheDisk(t *testing.T) {
	withUploaders(t, func(t *testing.T, u uploader) {
		var attempts atomic.Int32
		failsFirst := func(w http.ResponseWriter, r *http.Request) {
			if attempts.Add(1) > 1 {
				reportLength(w, r)
				return
			}
			_, _ = io.CopyN(io.Discard, r.Body, 50_000)
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		u.putWhole(u.sidecar(at(u.backend(failsFirst), u.backend(failsFirst)), retryOn(503), onDisk(t.TempDir(), heldOnDisk)), heldOnDisk)
	})
}

func TestAnotherDecisionSendsTheWholeBodyFromTheDisk(t *testing.T) {
	withUploaders(t, func(t *testing.T, u uploader) {
		app, disk := at(u.backend(reportLength)), onDisk(t.TempDir(), heldOnDisk)
		u.putWhole(u.sidecar(app, disk, u.afterNotFound(true)), heldOnDisk)
		u.putWhole(u.sidecar(app, disk, u.afterNotFound(false)), 5, heldInMemory+1)
	})
}

func TestThePartThatTheRouterHasReadMovesToTheDisk(t *testing.T) {
	withUploaders(t, func(t *testing.T, u uploader) {
		sc := u.sidecar(at(u.backend(reportLength)), onDisk(t.TempDir(), heldOnDisk))
		sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
			_, _, _ = r.ReadBody(func([]byte) bool { return false })
			return proxy.Decision{Cluster: sc.cluster}
		}})
		u.putWhole(sc, 5, heldOnDisk)
	})
}

func TestAMirrorGetsTheWholeBodyFromTheDiskOrNothing(t *testing.T) {
	withUploaders(t, func(t *testing.T, u uploader) {
		for budget, want := range map[int64]proxy.CopyResult{8 * heldOnDisk: proxy.SameStatus, heldOnDisk: proxy.CopyDropped} {
			results := make(chan proxy.CopyResult, 1)
			sc := u.sidecar(at(u.backend(reportLength)), onDisk(t.TempDir(), budget), u.mirrored(heldOnDisk, results))
			for _, body := range []io.Reader{withLength(heldOnDisk), inChunks(heldOnDisk)} {
				u.put(sc, body, 200, "read 300000 of 300000.")
				if got := <-results; got != want {
					t.Errorf("with a budget of %d the copy has the result %d, want %d", budget, got, want)
				}
			}
		}
	})
}

func TestACassetteDoesNotTakeABodyOnDiskForAnEmptyOne(t *testing.T) {
	t.Parallel()
	u, dir := uploader{t, browse(t), cluster.HTTP1}, t.TempDir()
	u.putWhole(u.sidecar(at(u.backend(reportLength)), onDisk(dir, heldOnDisk), recordedIn(t, dir+"/app.har", cassette.Auto)), 0, heldOnDisk)
}

func TestAnUploadThatItsClientBreaksOffIsNotLoggedAsALoss(t *testing.T) {
	for name, leave := range departures {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				log, logs := logged()
				sc := newSidecar(t, to(newUpstream(t, answers(ok))), logs, buffering, onDisk(t.TempDir(), heldOnDisk))
				leave(beginUpload(t, sc, 200_000, heldOnDisk))
				leave(beginUpload(t, sc, 10, 20))
				if synctest.Wait(); sc.Active() != 0 || sc.BufferedOnDisk() != 0 || losses(log) != 0 {
					t.Errorf("%d requests and %d bytes are left, and %d losses were logged", sc.Active(), sc.BufferedOnDisk(), losses(log))
				}
			})
		})
	}
}
