package proxy_test

import (
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"

	"outrider/sidecar/cassette"
	"outrider/sidecar/proxy"
)

// orElse sends requests to a cluster without backends that has the sidecar's policy, and after an error
// to one with these backends and no cassette.
func orElse(live ...netip.AddrPort) option {
	return func(s *setup) {
		plain := s.policy
		plain.Cassette = nil
		next := &proxy.Decision{Cluster: newCluster("live", plain, live...)}
		s.router = decided{proxy.Decision{Cluster: newCluster("first", s.policy), React: func(int) *proxy.Decision { return next }}}
	}
}

// emptyCassette gives the cluster a cassette in the mode play that knows no request.
func emptyCassette(t *testing.T) option {
	file := har(t)
	if err := os.WriteFile(file, []byte(`{ "log": { "version": "1.2", "entries": [] } }`), 0o600); err != nil {
		t.Fatal(err)
	}
	return recordedIn(t, file, cassette.Play)
}

func TestARequestThatACassetteLacksFollowsTheNextDecision(t *testing.T) {
	sc := newSidecar(t, emptyCassette(t), orElse(repeating(t)))
	long := strings.Repeat("x", 200_000)
	for request, want := range map[string]string{
		getRoot:   "GET /  ",
		postHello: "POST /  hello",
		"PUT / HTTP/1.1\r\nHost: a\r\n" + lengthOf(long):                                      "PUT /  " + long,
		"PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n": "PUT /  hi",
	} {
		if got := sc.ask(t, request); got.body != want {
			t.Errorf("got %s %.100q, want %.20q", got.Status, got.body, want)
		}
	}
	if got := sc.Counts().Reactions; len(got) != 1 || got[0].Done != 4 || got[0].Refused != 0 || sc.KeptBodies() != 0 {
		t.Errorf("counted %+v, and %d bytes are still reserved", got, sc.KeptBodies())
	}
}

func TestNoDecisionForwardsAPlaceholder(t *testing.T) {
	live := newUpstream(t, answers(ok))
	for _, tape := range []option{emptyCassette(t), recordedIn(t, har(t), cassette.Auto)} {
		got := newSidecar(t, tape, orElse(live.addr)).ask(t, get("Authorization: Bearer REDACTED00000001\r\n"))
		if got.StatusCode != 504 || live.accepted() != 0 {
			t.Errorf("got %s %q, and the service has %d connections", got.Status, got.body, live.accepted())
		}
	}
}

func TestNoDecisionForwardsABodyThatACassetteCouldNotRead(t *testing.T) {
	live := newUpstream(t, answers(ok))
	sc := newSidecar(t, emptyCassette(t), orElse(live.addr), func(s *setup) { s.settings.Limits.Memory = 2 << 20 })
	c := dialRaw(t, sc.addr)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer c.close()
	sending.Go(func() { c.send(postOf(1 << 20)) })
	if got := c.response(); !strings.Contains(got.body, "limits.buffers") || live.accepted() != 0 {
		t.Errorf("got %s %q, and the service has %d connections", got.Status, got.body, live.accepted())
	}
	if got := sc.Counts().Reactions; len(got) != 1 || got[0].Refused != 1 {
		t.Errorf("counted %+v", got)
	}
}
