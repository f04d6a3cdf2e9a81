package proxy_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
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
	sc := newSidecar(t, append([]option{to(hung), scarceMemory, inCleartext}, options...)...)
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
		sendEvery(t, time.Millisecond, sc, 40, getRoot)
		write := dialRaw(t, sc.addr).send(framings["length"]("an order"))
		reads := sendEvery(t, 20*time.Millisecond, sc, 400, getRoot)
		expectServedAtOnce(t, sc, getHealthy)
		close(recovers)
		expectFault(t, reads[0].response(), http.StatusServiceUnavailable, "proxy_internal_response")
		expectOK(t, write.response())
	})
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
