package proxy_test

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/fullqueue"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/wire/stream"
)

// fullQueue returns a backend that accepts no connections, because its queue is full, until
// wake is called.
func fullQueue(t *testing.T, play script) (u *upstream, wake func()) {
	t.Helper()
	ln := fullqueue.Listen(t, "127.0.0.1:0")
	u = &upstream{t: t, ln: ln, addr: ln.Addr().(*net.TCPAddr).AddrPort()}
	t.Cleanup(u.close)
	return u, func() { u.tasks.Go(func() { u.accept(play) }) }
}

// acceptQueued waits until the backend has accepted everything in its queue, and returns the
// number of its connections.
func (u *upstream) acceptQueued() int {
	u.t.Helper()
	last, err := net.Dial("tcp", u.addr.String())
	if err != nil {
		u.t.Fatal(err)
	}
	defer last.Close()
	until(u.t, "the last connection of the queue", func() bool {
		u.mu.Lock()
		defer u.mu.Unlock()
		return slices.ContainsFunc(u.conns, func(c *far) bool { return c.nc.RemoteAddr().String() == last.LocalAddr().String() })
	})
	return u.accepted()
}

func connectWithin(limit time.Duration) option {
	return policy(func(p *cluster.Policy) { p.Connect, p.Retries = limit, 0 })
}

func TestARequestUsesTheBackendThatAcceptsFirst(t *testing.T) {
	t.Parallel()
	app := newUpstream(t, answers(ok))
	silent, _ := fullQueue(t, answers(ok))
	var told failures
	s := newSidecar(t, to(silent, app), told.option(), connectWithin(4*time.Second))
	for range 2 { // one of them begins with the silent backend
		if got := s.exchange(t, get("")); got.StatusCode != http.StatusOK {
			t.Fatalf("got %s %q", got.Status, got.body)
		}
	}
	// The slower attempt continues, and its failure counts.
	until(t, "the failure of the silent backend", func() bool { return len(told.all()) == 1 })
	if err := told.all()[0]; !cause.Timeout(err) || cause.Of(err, 0) != "timeout after 4s (timeouts.connect)" {
		t.Errorf("the failure is %v: %s", err, cause.Of(err, 0))
	}
	if told.backends[0].Addr().AddrPort() != silent.addr {
		t.Errorf("the failure is that of %s", told.backends[0])
	}
	attempts := uint64(0)
	for _, b := range s.cluster.Backends() {
		if n := b.Counters().InFlight.Load(); n != 0 {
			t.Errorf("%s still has %d requests", b, n)
		}
		attempts += b.Counters().Requests.Load()
	}
	if retries := s.Counts().Retries[0]; attempts != 3 || retries.Count != 1 {
		t.Errorf("counted %d attempts and %d retries (%s), want 3 and 1", attempts, retries.Count, retries.Reason)
	}
}

func TestALateConnectionIsKeptForTheNextRequest(t *testing.T) {
	t.Parallel()
	app := newUpstream(t, answers(ok))
	silent, wake := fullQueue(t, answers(strings.Replace(ok, "Date", "X-Late: yes\r\nDate", 1)))
	var loop *stream.Loop
	s := newSidecar(t, to(silent, app), connectWithin(patience), func(s *setup) { loop = s.options.Loop })
	for range 2 {
		if got := s.exchange(t, get("")); got.StatusCode != http.StatusOK || got.Header.Get("X-Late") != "" {
			t.Fatalf("got %s %v", got.Status, got.Header)
		}
	}
	before := loop.Open()
	wake()
	waiting := 0 // tasks of idle client connections, of which the poller needs none
	if !polled() {
		waiting = s.Clients()
	}
	until(t, "the late connection", func() bool { return loop.Busy() == waiting })
	queued := silent.acceptQueued()
	if loop.Open() < before {
		t.Fatal("the late connection was closed")
	}
	late := false
	for range 2 {
		got := s.exchange(t, get(""))
		late = late || got.Header.Get("X-Late") == "yes"
	}
	if !late || silent.accepted() != queued {
		t.Errorf("used %v, %d connections more", late, silent.accepted()-queued)
	}
}

func TestKeyedRequestWaitsForItsBackendToAccept(t *testing.T) {
	t.Parallel()
	app := newUpstream(t, answers(ok))
	silent, _ := fullQueue(t, answers(ok))
	s := newSidecar(t, to(silent, app), connectWithin(700*time.Millisecond), byKey(cluster.KeySource{Header: "X-Key"}))
	refused := 0
	for key := range 100 { // which backend a key belongs to depends on the ports
		switch got := s.exchange(t, get(fmt.Sprintf("X-Key: %d\r\n", key))); got.StatusCode {
		case http.StatusGatewayTimeout:
			refused++
			if !strings.Contains(got.body, "timeouts.connect") {
				t.Errorf("the response does not name the timeout: %q", got.body)
			}
		case http.StatusOK:
		default:
			t.Fatalf("got %s", got.Status)
		}
		if refused > 0 {
			return
		}
	}
	t.Error("no request waited for the silent backend")
}

func TestClientDisconnectEndsTheWaitForParallelDials(t *testing.T) {
	t.Parallel()
	first, _ := fullQueue(t, answers(ok))
	second, _ := fullQueue(t, answers(ok))
	var told failures
	s := newSidecar(t, to(first, second), told.option(), connectWithin(patience))
	c := dialRaw(t, s.addr).send(get(""))
	until(t, "both attempts", func() bool {
		n := int64(0)
		for _, b := range s.cluster.Backends() {
			n += b.Counters().InFlight.Load()
		}
		return n == 2
	})
	cuts["RST"](&c.raw)
	until(t, "the end of the exchange", func() bool { return s.Active() == 0 })
	for _, b := range s.cluster.Backends() {
		if n := b.Counters().InFlight.Load(); n != 0 {
			t.Errorf("%s still has %d requests", b, n)
		}
	}
	if errs := told.all(); len(errs) > 0 {
		t.Errorf("OnFailure got %v", errs)
	}
}
