package proxy

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/netaddr"
)

// poolOf returns a pool with idle connections that were put back at these times, and the
// number of times that it reported its backend as stopping.
func poolOf(since ...time.Duration) (p *pool, stopping *int) {
	stopping = new(int)
	p = newPool(func() { *stopping++ })
	for _, at := range since {
		p.idle = append(p.idle, idleConn{conn: new(stream.Conn), idleSince: at})
	}
	return p, stopping
}

func TestAPOSTUsesOnlyConnectionsThatTheBackendKeepsOpen(t *testing.T) {
	const now = time.Minute
	p, _ := poolOf(now-20*time.Millisecond, now-10*time.Millisecond)
	if _, ok := p.pop("", true, now); ok {
		t.Error("a POST got a connection that has been idle for 20 ms")
	}
	if _, ok := p.pop("", false, now); !ok {
		t.Error("a GET got no connection")
	}
	if _, ok := p.pop("", true, now+40*time.Millisecond); !ok {
		t.Error("a POST got no connection although one has stayed open for 60 ms")
	}
	p, _ = poolOf(now)
	p.keepsIdle.Store(true)
	if _, ok := p.pop("", true, now); !ok {
		t.Error("a POST got no connection of a backend that keeps idle connections open")
	}
}

func TestClosingAllIdleConnectionsMarksABackendAsStopping(t *testing.T) {
	const now = time.Minute
	for _, row := range []struct {
		name    string
		keeps   bool
		idle    time.Duration // of the first connection that ends
		longer  time.Duration // that each further one was idle
		apart   time.Duration
		reports int
	}{
		{"several at once", true, 2 * time.Second, time.Second, 10 * time.Millisecond, 1},
		{"several at once, all used a moment ago", true, 500 * time.Millisecond, 0, 10 * time.Millisecond, 1},
		{"several at its keep-alive timeout", true, 2 * time.Second, 0, 10 * time.Millisecond, 0},
		{"one after the other", true, time.Second, 0, time.Second, 0},
		{"right after the response", true, 5 * time.Millisecond, 0, time.Second, 1},
		{"a backend that never keeps them", false, 5 * time.Millisecond, 0, 10 * time.Millisecond, 0},
	} {
		t.Run(row.name, func(t *testing.T) {
			p, stopping := poolOf(now - time.Second)
			p.keepsIdle.Store(row.keeps)
			for i := range 3 {
				end := now + time.Duration(i)*row.apart
				p.noteEnd(idleConn{idleSince: end - row.idle - time.Duration(i)*row.longer}, end)
			}
			if *stopping != row.reports {
				t.Errorf("reported %d times as stopping, want %d", *stopping, row.reports)
			}
			if later := now + row.apart + stoppingTime; p.stopping(now) != (row.reports > 0) || p.stopping(later) {
				t.Errorf("the backend is avoided: %v, and later: %v", p.stopping(now), p.stopping(later))
			}
			if _, ok := p.pop("", true, now+time.Second); ok == (row.reports > 0) {
				t.Errorf("a POST got an older connection: %v", ok)
			}
			if _, ok := p.pop("", false, now+time.Second); ok != (row.reports > 0) {
				t.Error("a GET got no connection")
			}
		})
	}
}

func TestRequestsThatCannotBeRepeatedAvoidABackendThatSeemsToStop(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		c := cluster.New("app", new(cluster.Policy), rand.New(rand.NewPCG(1, 2)))
		c.SetMembers([]cluster.Member{{Addr: netaddr.TCP(netip.MustParseAddrPort("127.0.0.1:1"))}, {Addr: netaddr.TCP(netip.MustParseAddrPort("127.0.0.1:2"))}})
		s := &Server{loop: stream.NewNetLoop()}
		picked := func(method string) map[*cluster.Backend]bool {
			backends := make(map[*cluster.Backend]bool)
			for range 4 {
				x := new(exchange)
				x.server, x.client, x.policy, x.head = s, new(client), c.Policy(), []byte(method+" / HTTP/1.1\r\nHost: a\r\n\r\n")
				if done, err := x.req.Parse(x.head, http1.Limits{Head: 100, Fields: 10}); !done || err != nil {
					t.Fatal(done, err)
				}
				x.decision.Cluster = c
				b := x.Pick(new(cluster.Tried))
				b.Release(true)
				backends[b] = true
			}
			return backends
		}
		stopping := c.Backends()[0]
		s.pools.get(stopping).noteLost(s.loop.Now())
		if got := picked("POST"); len(got) != 1 || got[stopping] {
			t.Errorf("POST requests went to %v", got)
		}
		if got := picked("GET"); len(got) != 2 {
			t.Errorf("GET requests went to %v", got)
		}
		s.pools.get(c.Backends()[1]).noteLost(s.loop.Now())
		if got := picked("POST"); len(got) != 2 {
			t.Errorf("while all backends seem to stop, POST requests went to %v", got)
		}
		for _, b := range c.Backends() {
			if n := b.Counters().InFlight.Load(); n != 0 {
				t.Errorf("%v has %d requests left", b, n)
			}
		}
	})
}

func TestEndOfAConnectionThatARequestHasTakenIsNotNotedTwice(t *testing.T) {
	p, stopping := poolOf()
	p.keepsIdle.Store(true)
	near, far := net.Pipe()
	defer far.Close()
	p.evict(stream.NewNetLoop().AdoptNet(near))
	if *stopping != 0 || p.lastEnd != 0 {
		t.Errorf("the pool has noted an end at %v, and reported %d stops", p.lastEnd, *stopping)
	}
}
