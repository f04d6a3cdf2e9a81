package proxy_test

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/stream"
)

// withDescriptors lets the sidecar open only so many connections to backends at a time.
func withDescriptors(t *testing.T, free *atomic.Int32) option {
	return func(s *setup) {
		s.options.Loop = stream.NewLoopOn(func(ctx context.Context, network, address string) (net.Conn, error) {
			if free.Add(-1) < 0 {
				free.Add(1)
				return nil, syscall.EMFILE
			}
			return memnet.Of(t).Dial(ctx, network, address)
		})
	}
}

func TestRequestsWithoutADescriptorTakeTurnsOnTheOpenConnections(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const clients, each = 10, 300 * time.Millisecond
		var free atomic.Int32
		free.Store(1)
		sc := newSidecar(t, withDescriptors(t, &free), to(newUpstream(t, func(c *far) {
			for c.request() != nil {
				time.Sleep(each)
				c.write(ok)
			}
		})))
		began := time.Now()
		var all sync.WaitGroup
		for range clients {
			all.Go(func() {
				expectOK(t, dialRaw(t, sc.addr).send("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").response())
			})
		}
		if all.Wait(); time.Since(began) != clients*each {
			t.Errorf("all were served after %v", time.Since(began))
		}
	})
}

func TestARequestWaitsForADescriptorAsLongAsForItsResponse(t *testing.T) {
	for shortage, want := range map[time.Duration]int{5 * time.Second: http.StatusOK, time.Hour: http.StatusBadGateway} {
		runRow(t, shortage.String(), true, func(t *testing.T) {
			var free atomic.Int32
			sc := newSidecar(t, withDescriptors(t, &free), to(newUpstream(t, answers(ok))), policy(func(p *cluster.Policy) { p.Response = 8 * time.Second }))
			defer time.AfterFunc(shortage, func() { free.Store(1) }).Stop()
			began := time.Now()
			if a := sc.exchange(t, postHello); a.StatusCode != want || time.Since(began).Round(time.Second) != min(shortage, 8*time.Second) {
				t.Errorf("status %d after %v", a.StatusCode, time.Since(began))
			}
		})
	}
}

func TestClientsLeaveDescriptorsForBackends(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const limit, fit = 64, 32
		answer := make(chan struct{})
		sc := newSidecar(t, to(newUpstream(t, func(c *far) {
			for c.request() != nil {
				c.await(answer)
				c.write(ok)
			}
		})), func(s *setup) { s.options.MaxFiles = func() int { return limit } })
		var all []*client
		for range fit + 1 {
			all = append(all, dialRaw(t, sc.addr).send(getRoot))
		}
		if synctest.Wait(); sc.Clients() != fit {
			t.Errorf("%d clients were admitted", sc.Clients())
		}
		close(answer)
		for _, c := range all { // the last one replaces an idle one
			expectOK(t, c.response())
		}
	})
}

func TestARequestStopsWaitingForADescriptorWhenItsClientHasLeft(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, withDescriptors(t, new(atomic.Int32)), to(newUpstream(t, answers(ok))))
		c := dialRaw(t, sc.addr).send(getRoot)
		synctest.Wait()
		c.close()
		if time.Sleep(5 * time.Second); sc.Clients() != 0 {
			t.Error("the request still has the descriptor of its client")
		}
	})
}

func TestEventStreamsLeaveDescriptorsForProbes(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const limit, fit = 128, 52
		end := make(chan struct{})
		defer close(end)
		sc := newSidecar(t, to(newUpstream(t, func(c *far) {
			c.request()
			c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
			c.await(end)
		})), func(s *setup) { s.options.MaxFiles = func() int { return limit } })
		for range fit + 1 {
			dialRaw(t, sc.addr).send(getRoot)
			synctest.Wait()
		}
		if sc.Clients() != fit {
			t.Errorf("%d clients were admitted", sc.Clients())
		}
	})
}
