package app_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// hangs is a handler that never responds.
func hangs(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestAPeerAvoidsABackendWhoseRequestsTimeOutElsewhere(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	one[0].does(hangs)
	all := startPeers(t, func(name string) string {
		timeout := map[string]string{"busy": "500ms", "quiet": "1m"}[name]
		return fmt.Sprintf("clusters: { one: { backends: %s, timeouts: { response: %s }, passive: { failures: 1, for: 1h } } }\n", list(one...), timeout)
	}, "busy", "quiet")
	eventually(t, "the quiet sidecar has heard of it", func() bool {
		all[0].get("/")
		return all[1].state(one[0]) == "suspect"
	})
	for range 4 {
		if a := all[1].get("/"); a.body != "one-b" {
			t.Fatalf("%+v", a)
		}
	}
}

// startCallerOfABadReplica returns a sidecar that calls two replicas of orders, of which "bad" has the given app.
// Both are ready first, because the caller keeps the reason of a check that came too early.
func startCallerOfABadReplica(t *testing.T, app, settings string) *sidecar {
	t.Helper()
	good := startServicePort(t, "", "")
	joined := fmt.Sprintf("gossip: { listen: '127.0.0.1:0', secret_file: %q, join: [%q] }\n", good.keyFile, good.Peers().Self.Address)
	start(t, fmt.Sprintf("name: bad\napp: %s\nservice: { name: orders, listen: '127.0.0.1:0' }\n%s%s\n", app, joined, settings)).awaitReady()
	return start(t, "service: { name: shop, listen: '127.0.0.1:0', calls: { orders: '127.0.0.1:0' } }\nclusters: { orders: { passive: { failures: 2, for: 1h } } }\n"+joined)
}

func TestCallersCountTheFailuresOfAReplicasApp(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		app      http.HandlerFunc
		settings string
		status   int
		reason   string
	}{
		"it hangs":       {hangs, "clusters: { app: { timeouts: { response: 50ms } } }", 504, "timeout of its app"},
		"it disconnects": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "", 502, "no response from its app"},
		"it passes an error on": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Proxy-Status", "outrider-other-0000; error=http_response_timeout")
			w.WriteHeader(http.StatusGatewayTimeout)
		}, "", 504, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bad := newBackend(t, "bad")
			bad.does(c.app)
			shop := startCallerOfABadReplica(t, bad.addr, c.settings)

			failed, reason := 0, ""
			// A failure before the replica's first check may count towards check.fall instead.
			eventually(t, "the caller has judged the bad replica", func() bool {
				response, err := shop.client.Post("http://"+shop.Addresses()[2], "text/plain", http.NoBody)
				if err != nil {
					t.Fatal(err)
				}
				defer response.Body.Close()
				if mark := response.Header.Get("X-Outrider-App-Failure"); mark != "" {
					t.Errorf("the calling app got the mark %q", mark)
				}
				if response.StatusCode == c.status {
					failed++
				}
				for _, b := range shop.Health().Backends {
					if b.Name == "bad" {
						reason = b.Own.Reason
					}
				}
				return failed >= 2 && (c.reason == "" || strings.Contains(reason, ": "+c.reason))
			})
			isLateCheck := strings.Contains(reason, "timeout after") // as on a busy machine
			if c.reason == "" && reason != "" && !isLateCheck {
				t.Errorf("the caller blames the replica: %s", reason)
			}
		})
	}
}
