package app_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

// callGRPC makes a gRPC call whose method and request id are name.
func (s *sidecar) callGRPC(client *http.Client, name string) {
	s.t.Helper()
	request, _ := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+s.addr+"/one/"+name, strings.NewReader("\x00\x00\x00\x00\x00"))
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "X-Request-Id": {name}}
	response, err := client.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, response.Body)
	_ = response.Body.Close()
}

// awaitFailed waits until the first cluster has had so many requests, and checks how many of them failed.
func (s *sidecar) awaitFailed(failed, requests uint64) admin.ClusterStatus {
	s.t.Helper()
	eventually(s.t, "all are counted", func() bool { r := s.Status().Clusters[0].Recent; return r != nil && r.Requests == requests })
	counted := s.Traffic(0).Last
	eventually(s.t, "for the backends too", func() bool { return s.Traffic(0).Last > counted })
	c := s.Status().Clusters[0]
	if c.Recent.Failed != failed {
		s.t.Fatalf("the cluster has %+v, want %d failed", c.Recent, failed)
	}
	if listed := s.Tap(0, &admin.Filter{Status: "failed"}).Requests; uint64(len(listed)) != failed {
		s.t.Errorf("the failed requests are %+v, want %d", listed, failed)
	}
	return c
}

func TestGRPCServerErrorsAreFailures(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/grpc")
		switch r.URL.Path {
		case "/one/head":
			w.Header().Set("Grpc-Status", "13")
		case "/one/trailer":
			w.(http.Flusher).Flush()
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "13")
		default:
			w.Header().Set("Grpc-Status", "5") // NOT_FOUND is the client's error
		}
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	s := start(t, "clusters: { one: { backends: ['"+server.URL+"'], "+seldom+" } }\n"+withAdmin)
	s.awaitReady()
	client := overHTTP2(t)
	for _, name := range []string{"head", "trailer", "missing", "head", "trailer"} {
		s.callGRPC(client, name)
	}

	if b := s.awaitFailed(4, 5).Backends[0]; b.ServerErrors != 4 || b.Recent.Failed != 4 {
		t.Errorf("the backend is %+v, lately %+v", b, b.Recent)
	}
	if _, p := s.awaitProblem(admin.ProblemFailing, 4); len(p.Backends) != 1 {
		t.Errorf("the problem names no backend: %+v", p)
	}
	if got, err := s.Failures(); err != nil || len(got) != 1 || got[0].Reason != "the call ended with gRPC status INTERNAL" {
		t.Errorf("the failures are %+v: %v", got, err)
	}
	if e, err := s.ExplainRecorded("trailer"); err != nil || !strings.HasSuffix(e.Then, "gRPC status INTERNAL") {
		t.Errorf("it is explained as %+v: %v", e, err)
	}
}

func TestGRPCCallsWithoutAUsableBackendAreFailures(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	one[0].die()
	s := start(t, twoClusters(one, newBackends(t, "two-a"), quick)+withAdmin)
	s.awaitState(one[0], "down")
	client := overHTTP2(t)
	for range 3 {
		s.callGRPC(client, "call")
	}
	s.awaitFailed(3, 3)
	s.awaitProblem(admin.ProblemFailing, 3)
}

func TestTruncatedResponsesAreFailures(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	one[0].does(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "too short")
	})
	s := start(t, twoClusters(one, newBackends(t, "two-a"), seldom)+withAdmin)
	s.awaitReady()
	for range 3 {
		_, _ = io.Copy(io.Discard, s.send("GET /one/", "\r\n"))
	}
	s.awaitFailed(3, 3)
	if _, p := s.awaitProblem(admin.ProblemFailing, 3); !slices.Equal(p.Backends, []string{one[0].addr}) {
		t.Errorf("the problem is %+v", p)
	}
}

func TestARetriedServerErrorCountsOnce(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	one[0].does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	s := start(t, twoClusters(one, newBackends(t, "two-a"), seldom+"\n    retry_on: [503]")+withAdmin)
	s.awaitReady()
	for range 4 {
		s.ask("/one/")
	}
	b := s.awaitFailed(0, 4).Backends[0]
	if b.Retried == 0 || b.Recent.Requests != b.Retried || b.Recent.Failed != b.Retried {
		t.Errorf("the backend is %+v, lately %+v", b, b.Recent)
	}
}
