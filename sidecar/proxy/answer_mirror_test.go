package proxy_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

func mirrorTo(c *cluster.Cluster, report func(*proxy.Copied)) *proxy.Mirror {
	return &proxy.Mirror{Target: &proxy.MirrorTarget{Cluster: c, Begin: func() func(*proxy.Copied) { return report }}}
}

// mirrorOnce sends a request under a decision that also has a mirror. It returns the result of
// the copy, and the requests that the mirror has received.
func mirrorOnce(t *testing.T, d proxy.Decision, request string) (proxy.CopyResult, []*received) {
	sc, mirror := newSidecar(t, to(newUpstream(t, answers(ok)))), newUpstream(t, answers(ok))
	done := make(chan proxy.CopyResult, 2)
	d.Cluster = sc.cluster
	d.Mirror = mirrorTo(newCluster("mirror", *sc.cluster.Policy(), mirror.addr), func(c *proxy.Copied) { done <- c.Result })
	sc.reroute(decided{d})
	expectOK(t, sc.ask(t, request))
	until(t, "the end of the copy", func() bool { return len(done) > 0 })
	return <-done, mirror.requests()
}

func TestCopyIsForwardedLikeItsRequestButItsResponseIsLeftAlone(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		var edits, reactions atomic.Int32
		began := time.Now()
		result, copies := mirrorOnce(t, proxy.Decision{
			Path: "/new", RequestHeaders: []proxy.HeaderEdit{{Name: "X-User", Values: []string{"ann"}}},
			Inject:       &proxy.Injection{Delay: 10 * time.Second, Cut: -1},
			EditResponse: func(_ int, header [][2]string, _ string) [][2]string { edits.Add(1); return header },
			React:        func(int) *proxy.Decision { reactions.Add(1); return nil },
		}, postHello)
		if result != proxy.SameStatus || len(copies) != 1 {
			t.Fatalf("result %d, with %d copies", result, len(copies))
		}
		if c := copies[0]; c.RequestURI != "/new" || c.Header.Get("X-User") != "ann" || c.body != "hello" {
			t.Errorf("the mirror got %q", c.raw)
		}
		if edits.Load() != 1 || reactions.Load() != 1 {
			t.Errorf("%d edits and %d reactions, want only those of the client's response", edits.Load(), reactions.Load())
		}
		expectElapsed(t, began, 10*time.Second, time.Second)
	})
}

func TestRequestWhoseBodyWasNotKeptIsNotMirrored(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		request := "POST / HTTP/1.1\r\nHost: a\r\n" + lengthOf(strings.Repeat("x", 2*int(usualSettings().Limits.Body)))
		if result, copies := mirrorOnce(t, proxy.Decision{}, request); result != proxy.NotCopied || len(copies) != 0 {
			t.Errorf("result %d, with %d copies", result, len(copies))
		}
	})
}
