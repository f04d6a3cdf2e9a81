package proxy_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

// reacting is a Router that sends requests to first, and again to second after a response with one
// of the statuses; 0 means no response.
func reacting(first, second netip.AddrPort, statuses ...int) option {
	return func(s *setup) {
		next := proxy.Decision{Cluster: newCluster("second", s.policy, second), Path: "/second"}
		d := proxy.Decision{Cluster: newCluster("first", s.policy, first)}
		d.React = func(status int) *proxy.Decision {
			if slices.Contains(statuses, status) {
				return &next
			}
			return nil
		}
		s.router = asked{route: func(*proxy.Request) proxy.Decision { return d }}
	}
}

// repeating responds with path and body of the request.
func repeating(t *testing.T) netip.AddrPort {
	return serving(t, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		fmt.Fprintf(w, "%s %s %s ", r.Method, r.URL, r.Trailer.Get("X-Sum"))
		_, _ = w.Write(body)
	})
}

func TestReroutingAfterAResponseResendsTheWholeBody(t *testing.T) {
	t.Parallel()
	readsAll := func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("X-First", "yes")
		w.WriteHeader(429)
		_, _ = w.Write(bytes.Repeat([]byte("no"), 100))
	}
	early := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(429) }
	endless := func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(429)
		for r.Context().Err() == nil {
			_, _ = w.Write(bytes.Repeat([]byte("no"), 100))
		}
	}
	for name, first := range map[string]http.HandlerFunc{"after the body": readsAll, "early": early, "with an endless body": endless} {
		for _, size := range []int{0, 5, 100 << 10, 300 << 10} {
			for _, framing := range []string{"length", "chunked"} {
				for protocol, client := range map[string]*http.Client{"HTTP/1.1": browse(t), "HTTP/2": newHTTP2Client(t)} {
					t.Run(fmt.Sprintf("%s, %d bytes, %s, %s", name, size, framing, protocol), func(t *testing.T) {
						t.Parallel()
						sc := newSidecar(t, reacting(serving(t, first), repeating(t), 429))
						body := strings.Repeat("x", size)
						request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+sc.addr+"/first", strings.NewReader(body))
						if err != nil {
							t.Fatal(err)
						}
						sum := ""
						if framing == "chunked" && size > 0 {
							request.ContentLength, sum = -1, "42"
							request.Trailer = http.Header{"X-Sum": {sum}}
						}
						response, err := client.Do(request)
						if err != nil {
							t.Fatal(err)
						}
						defer response.Body.Close()
						read, err := io.ReadAll(response.Body)
						if err != nil {
							t.Fatal(err)
						}
						got := string(read)
						if want := "POST /second " + sum + " " + body; response.StatusCode != 200 || got != want || response.Header.Get("X-First") != "" {
							t.Errorf("got %d, %d bytes %.40q, want %d bytes", response.StatusCode, len(got), got, len(want))
						}
					})
				}
			}
		}
	}
}

func TestRequestCanBeReroutedAfterAConnectionFailure(t *testing.T) {
	t.Parallel()
	hangsUp := newUpstream(t, func(c *far) { c.request() })
	for name, first := range map[string]netip.AddrPort{"refused": refusing(t), "closed": hangsUp.addr} {
		sc := newSidecar(t, reacting(first, repeating(t), 0))
		if a := sc.exchange(t, postHello); a.StatusCode != 200 || a.body != "POST /second  hello" {
			t.Errorf("%s: got %d %q", name, a.StatusCode, a.body)
		}
	}
}

func TestWithoutAnotherDecisionTheClientGetsTheResponse(t *testing.T) {
	t.Parallel()
	first := serving(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) })
	sc := newSidecar(t, reacting(first, repeating(t), 0, 429))
	if a := sc.exchange(t, postHello); a.StatusCode != 500 {
		t.Errorf("got %d %q", a.StatusCode, a.body)
	}
}

func TestARouterMayRespondAfterAResponse(t *testing.T) {
	t.Parallel()
	kept := new(book)
	sc := newSidecar(t, kept.option(), func(s *setup) {
		d := proxy.Decision{Cluster: newCluster("first", s.policy, serving(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) }))}
		d.React = func(int) *proxy.Decision { next := says("sorry"); return &next }
		s.router = asked{route: func(*proxy.Request) proxy.Decision { return d }}
	})
	c := dialRaw(t, sc.addr)
	for range 3 {
		if a := c.send(postHello).response(); a.StatusCode != 200 || a.body != "sorry" {
			t.Errorf("got %d %q", a.StatusCode, a.body)
		}
	}
}

func TestResponsesThatAreReplacedKeepTheirConnections(t *testing.T) {
	t.Parallel()
	first := newUpstream(t, answers("HTTP/1.1 429 Slow Down\r\nContent-Length: 2\r\n\r\nno"))
	sc := newSidecar(t, reacting(first.addr, repeating(t), 429))
	c := dialRaw(t, sc.addr)
	for range 20 {
		if a := c.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n").response(); a.body != "GET /second  " {
			t.Fatalf("got %d %q", a.StatusCode, a.body)
		}
	}
	if n := first.accepted(); n != 1 {
		t.Errorf("20 requests took %d connections", n)
	}
}

func TestABodyThatIsTooLongIsNotKeptForAnotherCluster(t *testing.T) {
	var second atomic.Int64
	spare := serving(t, func(http.ResponseWriter, *http.Request) { second.Add(1) })
	first := serving(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(429)
	})
	for _, length := range []int64{beyondBound, -1} {
		notes := make(chan string, 1)
		sc := newSidecar(t, reacting(first, spare, 429), func(s *setup) {
			s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) { notes <- done.Note }
		})
		grown := growth(func(look func()) {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+sc.addr, &watching{Reader: io.LimitReader(zeros{}, beyondBound), look: look})
			if err != nil {
				t.Fatal(err)
			}
			request.ContentLength = length
			response, err := browse(t).Do(request)
			if err != nil {
				t.Fatal(err)
			}
			_ = response.Body.Close()
			if response.StatusCode != 429 {
				t.Errorf("got %d", response.StatusCode)
			}
		})
		if note := <-notes; second.Load() != 0 || grown > bounded || !strings.Contains(note, "script.body (1048576 bytes)") {
			t.Errorf("length %d: the second cluster got %d requests, memory grew by %d MiB, note %q", length, second.Load(), grown>>20, note)
		}
	}
}

// All requests are active at the same time, although their bodies do not fit into the memory limit.
func TestKeptBodiesDoNotKeepOtherRequestsWaiting(t *testing.T) {
	t.Parallel()
	const clients, body = 20, 900 << 10
	var arrived atomic.Int64
	release := make(chan struct{})
	first := serving(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		arrived.Add(1)
		<-release
		w.WriteHeader(429)
	})
	free := sync.OnceFunc(func() { close(release) })
	t.Cleanup(free)
	sc := newSidecar(t, reacting(first, repeating(t), 429), func(s *setup) { s.settings.Limits.Memory = 12 << 20 })
	statuses := make(chan int, clients)
	for range clients {
		client := browse(t)
		go func() {
			response, err := client.Post("http://"+sc.addr, "text/plain", io.LimitReader(zeros{}, body))
			if err != nil {
				statuses <- 0
				return
			}
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			statuses <- response.StatusCode
		}()
	}
	until(t, "all bodies have arrived", func() bool { return arrived.Load() == clients })
	free()
	seen := make(map[int]int)
	for range clients {
		seen[<-statuses]++
	}
	if seen[200]+seen[429] != clients || seen[200] == 0 || seen[429] == 0 {
		t.Errorf("statuses %v", seen)
	}
}
