package app_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

func startBuffering(t *testing.T, stateDir, limits string, options ...option) *sidecar {
	return startScript(t, "function route() { return 'api'; }", withStatus+fmt.Sprintf(`
state_dir: %q
limits: { disk_buffers: 4MiB, %s }
clusters: { api: { buffer: true, backends: %s } }
`, stateDir, limits, list(newBackend(t, "api"))), options...)
}

// pauseUpload sends 64 KiB of a body that is too large for memory.
func (s *sidecar) pauseUpload() net.Conn {
	return s.send("PUT /", "Content-Length: 2000000\r\n\r\n"+strings.Repeat("x", 64<<10))
}

func TestAnUploadOnDiskMayPauseForAMinuteUnlessHeadTimeoutIsSet(t *testing.T) {
	for limits, want := range map[string]time.Duration{"": time.Minute, "head_timeout: 10s": 10 * time.Second, "head_timeout: 2m": 2 * time.Minute} {
		runInMemory(t, limits, func(t *testing.T) {
			s, began := startBuffering(t, t.TempDir(), limits), time.Now()
			r, err := http.ReadResponse(bufio.NewReader(s.pauseUpload()), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Body.Close()
			if took := time.Since(began).Round(time.Second); r.StatusCode != http.StatusRequestTimeout || took != want {
				t.Errorf("got %d after %v", r.StatusCode, took)
			}
		})
	}
}

func TestStatusAndMetricsShowTheUseOfTheDisk(t *testing.T) {
	t.Parallel()
	var page status
	s := startBuffering(t, t.TempDir(), "", page.option)
	upload := s.pauseUpload()
	eventually(t, "the upload is on disk", func() bool { return s.Status().DiskBuffers.Used > 48<<10 })
	metrics := page.scrape(t)
	if !strings.Contains(metrics, "\noutrider_disk_buffers_limit_bytes 4.194304e+06\n") || strings.Contains(metrics, "\noutrider_disk_buffers_used_bytes 0\n") {
		t.Errorf("the metrics are\n%s", metrics)
	}
	reset(upload)
	eventually(t, "its space is free", func() bool { return *s.Status().DiskBuffers == admin.DiskStatus{Limit: 4 << 20} })
}

func TestASidecarStartsAndWarnsIfUploadsCannotUseStateDir(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		s := startBuffering(t, "/dev/null/state", "")
		s.log.await(t, "uploads that need limits.disk_buffers will get 503; make state_dir writable for this user")
		if got := s.put("/", "a short body"); got.status != http.StatusOK {
			t.Errorf("got %+v", got)
		}
	})
}
