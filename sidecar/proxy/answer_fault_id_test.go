package proxy_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

func TestAnErrorResponseNamesTheRequestIDOfTheLog(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		logged := make(chan string, 1)
		sc := newSidecar(t, func(s *setup) {
			s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) { logged <- string(done.ID) }
		})
		for _, request := range []string{getRoot, get("X-Request-Id: mine\r\n"), get("Via: 1.1 sidecar-under-test\r\n")} {
			got, id := sc.exchange(t, request), <-logged
			if id == "" || got.Header.Get("X-Request-Id") != id || !strings.HasSuffix(got.body, "\nrequest id: "+id+"\n") {
				t.Errorf("the log has %q, and the client %v %q", id, got.Header, got.body)
			}
		}
		got := sc.exchange(t, "GET / HTTP/1.1\r\nno field\r\n\r\n")
		if id := <-logged; id != "" || got.Header.Get("X-Request-Id") != "" || strings.Contains(got.body, "request id") {
			t.Errorf("an invalid head has the id %q, and got %v %q", id, got.Header, got.body)
		}
	})
}

func TestAFailedCallNamesTheRequestID(t *testing.T) {
	t.Parallel()
	var trailer metadata.MD
	ctx := metadata.AppendToOutgoingContext(within(t), "x-request-id", "mine")
	err := dialGRPC(t, newSidecar(t, speaking(cluster.HTTP2)).addr).Invoke(ctx, "/a.B/C", new(word), new(word), grpc.Trailer(&trailer))
	if got := trailer.Get("x-request-id"); err == nil || len(got) != 1 || got[0] != "mine" {
		t.Errorf("got %v with %v", err, trailer)
	}
}

func TestLoggedErrorNamesItsTimeoutOnce(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		stalls := newUpstream(t, func(c *far) { c.request(); c.write(ok[:len(ok)-1]); _ = c.awaitClose() })
		for key, backend := range map[string]option{"connect": at(deaf(t)), "response": at(behaving(t, "silent")), "stream_idle": to(stalls)} {
			logged := make(chan string, 1)
			newSidecar(t, backend, func(s *setup) {
				s.policy.Connect, s.policy.Response, s.policy.StreamIdle = time.Second, time.Second, time.Second
				s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) { logged <- done.Err.Error() }
			}).exchange(t, getRoot)
			got := <-logged
			if strings.Count(got, "timeout after 1s (timeouts."+key+")") != 1 || key != "connect" && !strings.HasSuffix(got, ")") {
				t.Errorf("the log says %q", got)
			}
		}
	})
}
