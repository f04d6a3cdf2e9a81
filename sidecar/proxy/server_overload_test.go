package proxy_test

import (
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/internal/memory/overload"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

// container is a memory of 64 MiB, of which the sidecar uses what the test says.
type container struct{ used atomic.Int64 }

func (c *container) fillTo(mebibytes int64)        { c.used.Store(mebibytes << 20) }
func (c *container) option(s *setup)               { s.options.Memory = c }
func (*container) Limit() int64                    { return 64 << 20 }
func (*container) LimitHeap(int64)                 {}
func (*container) Collect()                        {}
func (*container) ShrinkCode()                     {}
func (*container) NextCollection() <-chan struct{} { return nil }

func (c *container) Usage(int) overload.Usage {
	return overload.Usage{Container: c.used.Load(), Heap: c.used.Load()}
}

const getEvents = "GET /events HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n\r\n"

// newChat returns a backend for pages, event streams and upgrades.
func newChat(t *testing.T) *upstream {
	return newUpstream(t, func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			switch r.URL.Path {
			case "/chat":
				c.write(upgraded)
			case "/events":
				c.write(eventStreamHead)
			default:
				c.write(ok)
				continue
			}
			_ = c.awaitClose()
			return
		}
	})
}

// newCrowded returns a sidecar with enough tunnels for its container's memory to count.
func newCrowded(t *testing.T, mebibytes int64, options ...option) (*sidecar, *container) {
	memory := new(container)
	memory.fillTo(53)
	sc := newSidecar(t, append(options, to(newChat(t)), inCleartext, memory.option)...)
	for range 130 {
		dialRaw(t, sc.addr).send(upgrading).head()
	}
	memory.fillTo(mebibytes)
	for range 16 { // until the next reading
		c := dialRaw(t, sc.addr).send(upgrading)
		c.fin()
		_, _ = c.rest()
	}
	return sc, memory
}

func expectMemoryFull(t *testing.T, got *answer, what string) {
	t.Helper()
	if got.StatusCode != http.StatusServiceUnavailable || !got.Close || !strings.Contains(got.body, "no new "+what+": the container's memory is full") {
		t.Errorf("got %d %q", got.StatusCode, got.body)
	}
}

func TestFullContainerRefusesLongLivedConnectionsAndServesPages(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, memory := newCrowded(t, 59)
		for _, request := range []string{upgrading, getEvents} {
			expectMemoryFull(t, sc.exchange(t, request), "WebSockets or event streams")
		}
		for _, page := range []string{getRoot, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n"} {
			if got := sc.exchange(t, page); got.body != "ok" {
				t.Errorf("a page got %d", got.StatusCode)
			}
		}
		memory.fillTo(20)
		<-time.After(time.Second)
		if head := dialRaw(t, sc.addr).send(upgrading).head(); !strings.Contains(head, " 101 ") {
			t.Errorf("with room again, got %q", head)
		}
	})
}

func TestListenerWaitsASecondForMemoryAndThenRefusesWithoutGoroutines(t *testing.T) {
	memnet.Test(t, func(t *testing.T) {
		sc, memory := newCrowded(t, 62)
		<-time.After(2 * time.Second)
		synctest.Wait()
		before := runtime.NumGoroutine()
		for range 200 {
			expectMemoryFull(t, sc.exchange(t, getRoot), "connections")
		}
		if more := runtime.NumGoroutine() - before; more > 20 {
			t.Errorf("the refusals keep %d goroutines", more)
		}
		memory.fillTo(54)
		<-time.After(time.Second)
		dialRaw(t, sc.addr).send(getEvents).head()

		memory.fillTo(62)
		for range 40 {
			dialRaw(t, sc.addr)
		}
		time.AfterFunc(time.Second/2, func() { memory.fillTo(20) })
		if got := sc.exchange(t, getRoot); got.body != "ok" {
			t.Errorf("a client that has waited got %d", got.StatusCode)
		}
	})
}

func TestEventStreamsThatFillTheMemoryForRequestsBlockNoPage(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newChat(t)), inCleartext, withMemory(4<<20))
		for range 250 {
			dialRaw(t, sc.addr).send(getEvents)
			synctest.Wait()
		}
		if waiting, _ := sc.cluster.WaitingForMemory(); waiting == 0 {
			t.Fatal("no stream waits")
		}
		began := time.Now()
		if got := sc.exchange(t, getRoot); got.body != "ok" || time.Since(began) > 0 {
			t.Errorf("a page got %d after %v", got.StatusCode, time.Since(began))
		}
	})
}

func TestReportOfATunnelHasItsRequestAlthoughOthersReuseItsExchange(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const request = "GET /chat?room=1 HTTP/1.1\r\nCookie: a=1\r\nHost: a\r\nCookie:  b=2 \r\nUser-Agent: chat\r\n" +
			"Connection: Upgrade\r\nUpgrade: raw\r\nX-Request-Id: id-1\r\nCookie: c=3\r\n\r\n"
		reports := make(chan []any, 2)
		sc := newSidecar(t, to(newChat(t)), func(s *setup) {
			s.settings.OnDone = func(r *proxy.Request, done *summary.Request) {
				agent, _ := r.Header("user-agent")
				reports <- []any{string(done.Path), string(done.Query), string(done.ID), agent, done.Cluster, done.Status, done.Attempts, done.Received, done.Total}
			}
		})
		c := dialRaw(t, sc.addr).send(request)
		c.head()
		sc.exchange(t, getRoot)
		<-reports
		<-time.After(time.Minute)
		c.send("bye").close()
		want := []any{"/chat", "room=1", "id-1", "chat", "app", 101, 1, int64(len(request) + 3), time.Minute}
		if got := <-reports; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestRequestsStartOnlyAsFastAsTheContainerShowsWhatTheyTake(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up, memory := newStreaming(t, ""), new(container)
		memory.fillTo(52) // leaves room for about 35 downloads
		sc := newSidecar(t, to(up), inCleartext, memory.option, func(s *setup) { s.settings.Limits.Memory = 16 << 20 })
		startedAfter := func(d time.Duration) int {
			<-time.After(d)
			synctest.Wait()
			return up.accepted()
		}
		for range 100 {
			dialRaw(t, sc.addr).send(getRoot)
		}
		first := startedAfter(100 * time.Millisecond)
		memory.fillTo(62)
		whileFull := startedAfter(2 * time.Second)
		memory.fillTo(20)
		if later := startedAfter(time.Second); first < 20 || first > 50 || whileFull != first || later != 100 {
			t.Errorf("%d requests start at first, %d until the container has room again, and %d after that", first, whileFull, later)
		}
	})
}
