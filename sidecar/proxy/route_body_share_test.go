package proxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/proxy"
)

// withoutReserve returns a sidecar of 4 MiB, whose other requests have grown beyond that limit and its reserve.
func withoutReserve(t *testing.T, options ...option) *sidecar {
	t.Helper()
	var memory *budget.Budget
	sc := newSidecar(t, append(options, func(s *setup) { memory, s.settings.Limits.Memory = s.options.Loop.Budget(), 4<<20 })...)
	const grown = 4<<20 + 700<<10
	memory.Charge(grown)
	t.Cleanup(func() { memory.Release(grown) })
	return sc
}

func TestRouterGetsItsInputsAfterOthersHaveUsedUpTheReserve(t *testing.T) {
	for name, use := range map[string]func(*proxy.Request, *cluster.Cluster) error{
		"a subrequest": func(r *proxy.Request, auth *cluster.Cluster) error {
			response, err := r.Ask(auth, proxy.Question{Method: "GET", Target: "/auth"})
			if err == nil && !strings.HasPrefix(string(response), "HTTP/1.1 200") {
				return fmt.Errorf("the response is %q", response)
			}
			return err
		},
		"the body": func(r *proxy.Request, _ *cluster.Cluster) error {
			_, _, err := r.ReadBody(func([]byte) bool { return true })
			return err
		},
		"the parsed body": func(r *proxy.Request, _ *cluster.Cluster) error { return r.ReserveParsed(100 << 10) },
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := withoutReserve(t, to(newUpstream(t, answers(ok))))
				sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision { return says(fmt.Sprint(use(r, sc.cluster))) }})
				expectBody(t, sc.ask(t, postHello), "<nil>")
			})
		})
	}
}

func TestOnlyAQuarterOfAShareIsGuaranteed(t *testing.T) {
	const quarter = 256 << 10 // of the memory for bodies
	for size, want := range map[int]int{quarter: http.StatusOK, quarter + 1: http.StatusServiceUnavailable} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := withoutReserve(t, to(newUpstream(t, answers(ok))), policy(func(p *cluster.Policy) { p.Buffer = true }))
				if got := sc.ask(t, framings["chunks"](strings.Repeat("b", size))); got.StatusCode != want {
					t.Errorf("got %s, want %d", got.Status, want)
				}
			})
		})
	}
}

func TestUploadIsNotKeptForAnHTTP2BackendWhileTheReserveIsLow(t *testing.T) {
	for name, c := range map[string]struct {
		start  func(*testing.T, ...option) *sidecar
		status int
	}{
		"plenty of memory": {func(t *testing.T, o ...option) *sidecar { return newSidecar(t, o...) }, http.StatusOK},
		"no reserve":       {withoutReserve, http.StatusBadGateway},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := c.start(t, at(behaving(t, "turnsAway:1")), speaking(cluster.HTTP2))
				if got := sc.ask(t, framings["length"](strings.Repeat("b", 100_000))); got.StatusCode != c.status {
					t.Errorf("got %s after the backend has refused the stream, want %d", got.Status, c.status)
				}
			})
		})
	}
}
