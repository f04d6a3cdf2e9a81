package proxy_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/memnet"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

func TestStreamIdleNamesItselfInTheSummary(t *testing.T) {
	faketime.Parallel(t)
	large := strings.Repeat("x", 4*memnet.Window)
	for name, row := range map[string]struct{ request, response, want string }{
		"a silent tunnel":           {upgrading, upgraded, "no data has passed"},
		"a tunnel that is not read": {upgrading, upgraded + large, "no data has passed"},
		"a paused download":         {getRoot, "HTTP/1.1 200 OK\r\n" + lengthOf(large), "the client has stopped reading"},
		"the same after a POST":     {postHello, "HTTP/1.1 200 OK\r\n" + lengthOf(large), "the client has stopped reading"},
	} {
		runRow(t, name, true, func(t *testing.T) {
			details := make(chan string, 1)
			sc := newSidecar(t, to(newStreaming(t, row.response)), streamIdle(time.Minute), func(s *setup) {
				s.settings.OnDone = func(_ *proxy.Request, r *summary.Request) { details <- fmt.Sprint(r.Err, r.Note) }
			})
			dialRaw(t, sc.addr).send(row.request)
			if got := <-details; !strings.Contains(got, row.want+": timeout after 1m0s (timeouts.stream_idle)") {
				t.Errorf("the summary says %q", got)
			}
		})
	}
}
