package proxy_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/net/http2"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy"
)

const getHealthy = "GET /healthy HTTP/1.1\r\nHost: a\r\n\r\n"

// besideHealthy returns a sidecar with little memory, whose cluster hangs until recovers is closed.
// getHealthy goes to another cluster.
func besideHealthy(t *testing.T, recovers <-chan struct{}, options ...option) *sidecar {
	t.Helper()
	hung := newUpstream(t, func(c *far) {
		c.await(recovers)
		for c.request() != nil {
			c.write(ok)
		}
	})
	return withHealthyCluster(t, hung, options...)
}

// withHealthyCluster is besideHealthy for any backend.
func withHealthyCluster(t *testing.T, backend *upstream, options ...option) *sidecar {
	t.Helper()
	sc := newSidecar(t, append([]option{to(backend), scarceMemory, inCleartext}, options...)...)
	healthy := newCluster("healthy", *sc.cluster.Policy(), newUpstream(t, answers(ok)).addr)
	sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
		if r.Path() == "/healthy" {
			return proxy.Decision{Cluster: healthy}
		}
		return proxy.Decision{Cluster: sc.cluster}
	}})
	return sc
}

// inCleartext is for tests with more connections than scarceMemory allows with TLS.
func inCleartext(s *setup) { s.cleartext = true }

// sendEvery sends a request on each of n new connections, with a pause after each.
func sendEvery(t *testing.T, pause time.Duration, sc *sidecar, n int, request string) (clients []*client) {
	t.Helper()
	for range n {
		clients = append(clients, dialRaw(t, sc.addr).send(request))
		<-time.After(pause)
	}
	return clients
}

func expectServedAtOnce(t *testing.T, sc *sidecar, request string) {
	t.Helper()
	began := time.Now()
	expectOK(t, sc.exchange(t, request))
	expectElapsed(t, began, 0, time.Millisecond)
}

func TestHungClusterDelaysOnlyItsOwnRequests(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		recovers := make(chan struct{})
		sc := besideHealthy(t, recovers)
		clients := sendEvery(t, time.Millisecond, sc, 60, framings["length"]("an order")+getRoot)
		expectServedAtOnce(t, sc, getHealthy)
		if waiting, _ := sc.cluster.WaitingForMemory(); waiting < 30 {
			t.Errorf("%d requests wait for memory", waiting)
		}
		close(recovers)
		for _, c := range clients {
			expectOK(t, c.response())
			expectOK(t, c.response()) // it was pipelined behind one that has waited
		}
	})
}

func TestRequestThatGetsNoMemoryInTimeGets503AndItsClusterIsLogged(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		log, logs := logged()
		recovers := make(chan struct{})
		defer close(recovers)
		sc := besideHealthy(t, recovers, logs)
		sendEvery(t, time.Millisecond, sc, 40, getRoot)
		began, c := time.Now(), dialRaw(t, sc.addr)
		expectFault(t, c.send(getRoot).response(), http.StatusServiceUnavailable, "proxy_internal_response")
		expectElapsed(t, began, 10*time.Second, time.Second)
		c.expectEnd()
		if !slices.ContainsFunc(log.AllEntries(), func(e *logrus.Entry) bool { return e.Data["cluster"] == "app" && e.Data["limit"] != nil }) {
			t.Error("no warning names the cluster")
		}
	})
}

func TestReadsOfAHungClusterAreRefusedEarlyBeforeTheyBlockOthers(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		recovers := make(chan struct{})
		sc := besideHealthy(t, recovers)
		expectServedAtOnce(t, sc, getHealthy)
		sendEvery(t, time.Millisecond, sc, 40, getRoot)
		write := dialRaw(t, sc.addr).send(framings["length"]("an order"))
		reads := sendEvery(t, 20*time.Millisecond, sc, 400, getRoot)
		expectServedAtOnce(t, sc, getHealthy)
		close(recovers)
		expectOK(t, write.response())
		if !slices.ContainsFunc(reads, func(c *client) bool { return c.response().StatusCode == http.StatusServiceUnavailable }) {
			t.Error("no read was refused")
		}
	})
}

func TestPauseOfTheOnlyClusterInUseLosesNoRequest(t *testing.T) {
	for name, before := range map[string]func(*testing.T, *sidecar){
		"no other was ever used": func(*testing.T, *sidecar) {},
		"another was used a minute ago": func(t *testing.T, sc *sidecar) {
			expectServedAtOnce(t, sc, getHealthy)
			sendEvery(t, time.Minute, sc, 1, getRoot)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				recovers := make(chan struct{})
				sc := besideHealthy(t, recovers)
				before(t, sc)
				reads := sendEvery(t, 20*time.Millisecond, sc, 400, getRoot)
				close(recovers)
				for _, c := range reads {
					expectOK(t, c.response())
				}
			})
		})
	}
}

// getWithCookie is so large that 50 of them fill the room to wait of scarceMemory.
var getWithCookie = "GET / HTTP/1.1\r\nHost: a\r\nCookie: " + strings.Repeat("c", 3500) + "\r\n\r\n"

func TestBurstThatASlowBackendCanServeInTimeIsNotRefused(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		slow := newUpstream(t, func(c *far) {
			for c.request() != nil {
				<-time.After(2300 * time.Millisecond)
				c.write(ok)
			}
		})
		sc := withHealthyCluster(t, slow)
		expectServedAtOnce(t, sc, getHealthy)
		for _, c := range sendEvery(t, time.Millisecond, sc, 90, getWithCookie) {
			expectOK(t, c.response())
		}
	})
}

func TestReadsOfAStalledClusterMakeRoomOnceOtherWorkWasRefused(t *testing.T) {
	for name, refuse := range map[string]func(*testing.T, *sidecar, *budget.Budget){
		"a reservation": func(_ *testing.T, _ *sidecar, b *budget.Budget) { b.Reserve(1 << 20) },
		"a connection":  func(t *testing.T, sc *sidecar, _ *budget.Budget) { dialRaw(t, sc.addr).send(http2.ClientPreface) },
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				recovers := make(chan struct{})
				defer close(recovers)
				var memory *budget.Budget
				sc := besideHealthy(t, recovers, func(s *setup) { memory = s.options.Loop.Budget() })
				reads := sendEvery(t, time.Millisecond, sc, 40, getRoot)
				if !memory.ReserveIdle(1 << 20) { // all that connections may take
					t.Fatal("connections have taken memory")
				}
				defer memory.ReleaseIdle(1 << 20)
				<-time.After(3 * time.Second)
				if memory.Waiting() == 0 {
					t.Fatal("the reads were refused before anything lacked memory")
				}
				began := time.Now()
				refuse(t, sc, memory)
				expectFault(t, reads[len(reads)-1].response(), http.StatusServiceUnavailable, "proxy_internal_response")
				expectElapsed(t, began, 0, 2*stream.Tick)
			})
		})
	}
}

func TestUploadsThatWaitForAConnectionLeaveRoomForTheirBuffers(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		over := make(chan struct{})
		defer close(over)
		silent := newUpstream(t, func(c *far) { c.await(over) })
		sc := newSidecar(t, to(silent), scarceMemory, policy(func(p *cluster.Policy) { p.Protocol, p.Buffer = cluster.HTTP2, true }))
		sendEvery(t, time.Millisecond, sc, 40, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\nstart")
		if waiting, _ := sc.cluster.WaitingForMemory(); waiting < 20 {
			t.Errorf("%d uploads have started in 1 MiB", 40-waiting)
		}
	})
}

func TestUploadsThatWaitForTheirBackendLeaveRoomForTheirBuffers(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		over := make(chan struct{})
		defer close(over)
		var greeting strings.Builder
		http2.NewFramer(&greeting, nil).WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		full := newUpstream(t, func(c *far) { c.write(greeting.String()); c.await(over) })
		sc := newSidecar(t, to(full), scarceMemory, speaking(cluster.HTTP2))
		sendEvery(t, time.Millisecond, sc, 40, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\nstart")
		if waiting, _ := sc.cluster.WaitingForMemory(); waiting < 20 {
			t.Errorf("%d uploads have started in 1 MiB", 40-waiting)
		}
	})
}
