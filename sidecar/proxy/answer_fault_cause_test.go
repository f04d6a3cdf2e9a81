package proxy

import (
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
)

func TestAResponseThatIsCutForLackOfMemoryFailsWithoutBlamingTheBackend(t *testing.T) {
	for err, want := range map[error]summary.Party{io.ErrUnexpectedEOF: summary.ByBackend, syscall.ENOMEM: summary.ByProxy} {
		f := responseCut(new(cluster.Backend), err)
		s := summary.Request{Status: http.StatusOK, By: f.endedBy(), ErrorType: f.Type}
		if s.By != want || !s.FailedDespiteStatus() || strings.Contains(f.Detail, "limits.buffers") != (want == summary.ByProxy) {
			t.Errorf("%v: %s, %s", err, s.End(), f.Detail)
		}
	}
}
