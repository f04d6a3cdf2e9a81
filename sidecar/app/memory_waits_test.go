package app_test

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"outrider/sidecar/admin"
)

func TestStatusAndMetricsNameTheClusterThatWaitsForMemory(t *testing.T) {
	t.Parallel()
	page, one, recovers := new(status), newBackends(t, "one-a"), make(chan struct{})
	release := sync.OnceFunc(func() { close(recovers) })
	defer release()
	one[0].does(func(http.ResponseWriter, *http.Request) { <-recovers })
	s := start(t, withStatus+twoClusters(one, newBackends(t, "two-a"), seldom)+"limits: { buffers: 1MiB, head_timeout: 1h }\n", page.option)
	s.awaitReady()
	for range 40 {
		conn, err := net.Dial("tcp", s.addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { reset(conn) })
		fmt.Fprint(conn, "GET /one/hang HTTP/1.1\r\nHost: shop\r\n\r\n")
	}
	eventually(t, "status and metrics count the requests that the backend lacks", func() bool {
		waiting := 40 - int(one[0].served.Load())
		return slices.ContainsFunc(s.Status().Problems, func(p admin.ProblemStatus) bool {
			return p.Kind == admin.ProblemMemory && p.Cluster == "one" && p.Requests == waiting && strings.Contains(p.Details[0], "limits.buffers")
		}) && strings.Contains(page.scrape(t), fmt.Sprintln(`outrider_requests_waiting_for_memory{cluster="one"}`, waiting))
	})
	page.awaitLines(t, `outrider_requests_waiting_for_memory{cluster="two"} 0`)
	release()
	eventually(t, "the problem ends", func() bool {
		return !slices.ContainsFunc(s.Status().Problems, func(p admin.ProblemStatus) bool { return p.Kind == admin.ProblemMemory })
	})
}
