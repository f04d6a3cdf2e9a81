package proxy_test

import (
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"

	"outrider/sidecar/internal/source/cassette"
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

func TestCassetteMissCannotBeRerouted(t *testing.T) {
	t.Parallel()
	live := newUpstream(t, answers(ok))
	n := new(notes)
	sc := newSidecar(t, emptyCassette(t), orElse(live.addr), n.option)
	for i, request := range []string{getRoot, postHello} {
		if got := sc.ask(t, request); got.StatusCode != 504 || live.accepted() != 0 {
			t.Errorf("got %s %q, and the service has %d connections", got.Status, got.body, live.accepted())
		}
		if note := n.await(t, i); !strings.Contains(note, "the router has another decision for error, but") {
			t.Errorf("the note is %q", note)
		}
	}
}

func TestRequestWithAPlaceholderCannotBeRerouted(t *testing.T) {
	live := newUpstream(t, answers(ok))
	for _, tape := range []option{emptyCassette(t), recordedIn(t, har(t), cassette.Auto)} {
		got := newSidecar(t, tape, orElse(live.addr)).ask(t, get("Authorization: Bearer REDACTED00000001\r\n"))
		if got.StatusCode != 504 || live.accepted() != 0 {
			t.Errorf("got %s %q, and the service has %d connections", got.Status, got.body, live.accepted())
		}
	}
}

func TestBodyThatACassetteCouldNotReadCannotBeRerouted(t *testing.T) {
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

func TestAnotherPlayingCassetteMayAnswerWhatTheFirstLacks(t *testing.T) {
	t.Parallel()
	file := har(t)
	recording := newSidecar(t, to(newUpstream(t, answers(ok))), recordedIn(t, file, cassette.Auto))
	want := recording.ask(t, postHello).body
	flush(t, recording)
	second := newSidecar(t, recordedIn(t, file, cassette.Play))
	first := newSidecar(t, emptyCassette(t))
	first.reroute(decided{proxy.Decision{Cluster: first.cluster, React: func(int) *proxy.Decision { return &proxy.Decision{Cluster: second.cluster} }}})
	if got := first.ask(t, postHello); got.StatusCode != 200 || got.body != want {
		t.Errorf("got %s %q", got.Status, got.body)
	}
}
