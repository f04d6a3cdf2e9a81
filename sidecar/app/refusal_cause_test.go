package app_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"outrider/sidecar/app"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

func TestTheSummaryNamesTheCauseOfARefusal(t *testing.T) {
	t.Parallel()
	const script = `function route(req) { return req.pathIn('/admin') || req.json?.spam ? { respond: { status: 503 } } : 'one' }`
	summaries := make(chan string, 1)
	s := startScript(t, script, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+"limits: { buffers: 2MiB }\n", func(o *app.Options) {
		o.OnDone = func(_ *proxy.Request, s *summary.Request) {
			summaries <- fmt.Sprintf("%d %s (%s) %s: %v.", s.Status, s.End(), s.Outcome, s.ErrorType, s.Err)
		}
	})
	post := func(body string) string {
		return fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}
	for _, row := range []struct{ request, want string }{
		{post(`{"spam":1}`), "503 done (respond) : <nil>"},
		{post(`{"a":"` + strings.Repeat("x", 600<<10) + `"}`), "503 proxy/route () proxy_internal_response: no memory for the request body (limits.buffers)"},
		{post(`{,}`), "400 client/route () http_request_error: the request body cannot be read for routing."},
		{strings.TrimSuffix(post(`{"spam":1}`), "}"), "0 client/route () connection_terminated: the client is gone"},
		{"GET /a/../admin HTTP/1.1\r\nHost: a\r\n\r\n", "400 client/route (respond) http_request_error: the path is ambiguous"},
		{"GET / HTTP/3.0\r\nHost: a\r\n\r\n", "505 client/request"},
		{"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", "501 client/request"},
	} {
		conn, err := net.Dial("tcp", s.addr)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, row.request) // the sidecar may refuse it early
		if strings.Contains(row.want, "gone") {
			conn.Close()
		}
		eventually(t, "the request has ended", func() bool { return len(summaries) > 0 })
		if got := <-summaries; !strings.HasPrefix(got, row.want) {
			t.Errorf("got  %s\nwant %s", got, row.want)
		}
		conn.Close()
	}
	s.log.await(t, "no memory for the request body (limits.buffers)")
}
