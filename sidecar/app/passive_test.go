package app_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

// resets makes a backend close connections instead of responding.
func resets(b *backend) {
	b.does(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
}

// A check that only connects does not notice a backend that never responds.
func TestUnresponsiveBackendIsEjectedAfterFiveFailedRequests(t *testing.T) {
	for name, breaks := range map[string]func(*backend){"hangs": hang, "resets": resets} {
		runInMemory(t, name, func(t *testing.T) {
			one := newBackends(t, "one-a", "one-b")
			s := start(t, fmt.Sprintf(`clusters:
  one:
    backends: %s
    check: { type: tcp, interval: 50ms }
    retries: 0
    timeouts: { response: 500ms }
    passive: { for: 1s, window: 1h }
`, list(one...)))
			s.awaitReady()
			breaks(one[0])
			s.failFiveTimes(one[0])
			eventually(t, "it is out", func() bool {
				return len(s.log.all(one[0].addr+" out: failed 5 times in 1h0m0s: ", "; ejected for 1s")) == 1
			})
			one[0].does(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("well")) })
			eventually(t, "it is back", func() bool { return s.get("/").body == "well" })
			s.log.await(t, one[0].addr+" on trial after 1s")
		})
	}
}

// failFiveTimes sends requests until exactly five have failed because of b. On a busy machine,
// a request to a healthy backend may time out, too.
func (s *sidecar) failFiveTimes(b *backend) {
	s.t.Helper()
	eventually(s.t, "five failed requests", func() bool {
		s.get("/")
		s.awaitIdle()
		return statusOf(s, b).Failures == 5
	})
}

func TestSlowResponsesDoNotTakeTheOnlyBackendOut(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		one := newBackends(t, "one-a")
		s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    check: { type: off }\n    timeouts: { response: 50ms }\n    passive: { failures: 2, max_out: 100%% }\n", list(one...)))
		s.awaitReady()
		hang(one[0])
		for range 5 {
			if a := s.get("/"); a.status != http.StatusGatewayTimeout {
				t.Fatalf("got %+v, want the timeout", a)
			}
		}
		one[0].does(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("well")) })
		if a := s.get("/"); a.body != "well" {
			t.Errorf("got %+v after the slow moment", a)
		}
	})
}

func TestUncheckedBackendReturnsWhenItListensAgain(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		one := newBackends(t, "one-a")
		s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    check: { type: off }\n", list(one...)))
		s.awaitReady()
		one[0].die()
		eventually(t, "the cluster has no usable backend", func() bool { return s.get("/").status == http.StatusServiceUnavailable })
		one[0].revive()
		s.awaitState(one[0], "up") // without any request
	})
}

func TestANewBackendGetsNoRequestsBeforeItsFirstCheckSucceeds(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		one := newBackends(t, "one-a", "one-b")
		hang(one[1]) // its port is open, but the app is still loading
		configuration := "clusters:\n  one:\n    backends: %s\n    check: { type: http, interval: 50ms, timeout: 40ms, fall: 100 }\n"
		s := start(t, fmt.Sprintf(configuration, list(one[0])))
		s.awaitReady()
		s.write(fmt.Sprintf(configuration, list(one...)))
		if err := s.Reload(t.Context(), admin.Manual); err != nil {
			t.Fatal(err)
		}
		s.awaitState(one[1], "pending")
		for range 20 {
			if a := s.get("/"); a.body != "one-a" {
				t.Fatalf("got %+v", a)
			}
		}
		one[1].does(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("one-b")) })
		eventually(t, "it gets requests", func() bool { return s.get("/").body == "one-b" })
	})
}

func TestAFullClusterIsReportedAsFull(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	hang(one[0])
	s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    max_in_flight: 1\n    timeouts: { response: 2s }\n", list(one...)))
	s.awaitReady()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = s.try("/")
	}()
	eventually(t, "the first request is under way", func() bool { return one[0].served.Load() == 1 })
	a := s.get("/")
	if a.status != http.StatusServiceUnavailable || a.header.Get("Retry-After") == "" {
		t.Errorf("got %+v", a)
	}
	<-ended
}

func TestOpenStreamsDoNotCountAsWaiting(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	end := make(chan struct{})
	t.Cleanup(func() { close(end) })
	one[0].does(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			_ = http.NewResponseController(w).Flush()
		}
		select {
		case <-end:
		case <-r.Context().Done():
		}
	})
	s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    max_waiting: 1\n", list(one...)))
	s.awaitReady()
	for range 3 {
		stream, err := http.Get("http://" + s.addr + "/events")
		if err != nil || stream.StatusCode != http.StatusOK {
			t.Fatalf("an open stream keeps the next one out: %v %v", stream, err)
		}
		t.Cleanup(func() { _ = stream.Body.Close() })
	}
	go func() { _, _ = s.try("/poll") }()
	eventually(t, "a request waits for its response", func() bool { return one[0].served.Load() == 4 })
	if a := s.get("/"); a.status != http.StatusServiceUnavailable || a.header.Get("Retry-After") == "" {
		t.Errorf("got %+v, want 503 while another request waits", a)
	}
}

// Every request fails at every backend, so each would use all its retries.
func TestAnOutageIsNotMultipliedByRetries(t *testing.T) {
	t.Parallel()
	const requests = 300
	all := newBackends(t, "one-a", "one-b", "one-c", "one-d")
	s := start(t, fmt.Sprintf(`clusters:
  one:
    backends: %s
    check: { type: off }
    retries: 3
    passive: off
`, list(all...)))
	s.awaitReady()
	for _, b := range all {
		resets(b)
	}
	began := time.Now()
	for range requests {
		if a := s.get("/"); a.status != http.StatusBadGateway {
			t.Fatalf("got %+v", a)
		}
	}
	tries := servedBy(all)
	most := requests*1.2 + 3*time.Since(began).Seconds() + 31 // the budget saves up 30 retries, plus one for the current second
	if float64(tries) > most || tries <= requests {
		t.Errorf("%d requests became %d tries, want more than one each and %.0f at most", requests, tries, most)
	}
}

func servedBy(all []*backend) (n int64) {
	for _, b := range all {
		n += b.served.Load()
	}
	return n
}

func TestFailedRequestsRemoveAtMostMaxOutOfACluster(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		all := newBackends(t, "one-a", "one-b", "one-c", "one-d")
		s := start(t, fmt.Sprintf(`clusters:
  one:
    backends: %s
    check: { type: tcp, interval: 50ms }
    retries: 0
    passive: { failures: 2, for: 1h, max_out: 50%% }
`, list(all...)))
		s.awaitReady()
		for _, b := range all[:3] {
			resets(b)
		}
		down := func() (n int) {
			for _, b := range all {
				if s.state(b) == "down" {
					n++
				}
			}
			return n
		}
		eventually(t, "two are out", func() bool {
			s.get("/")
			return down() == 2
		})
		for range 50 {
			s.get("/")
			if n := down(); n != 2 {
				t.Fatalf("%d of 4 are out", n)
			}
		}
		if s.state(all[3]) != "up" {
			t.Errorf("the one that works is %s", s.state(all[3]))
		}
	})
}
