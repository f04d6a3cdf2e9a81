package proxy_test

import (
	"fmt"
	"io"
	"net/http/httputil"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/internal/wire/stream"
)

const (
	eventStreamHead = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n"
	otherStreamHead = "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n"
)

// newStreaming returns an upstream that responds with head, and then keeps the connection open.
func newStreaming(t *testing.T, head string) *upstream {
	return newUpstream(t, func(c *far) {
		c.request()
		c.write(head)
		_ = c.awaitClose()
	})
}

// withMemory sets the memory limit, at which a request waits for a second.
func withMemory(bytes int64) option {
	return func(s *setup) { s.settings.Limits.Memory, s.settings.Limits.HeadTimeout = bytes, time.Second }
}

func asChunk(data string) string { return fmt.Sprintf("%x\r\n%s\r\n", len(data), data) }

func TestAWaitingStreamHoldsOnlyTinyBuffers(t *testing.T) {
	for name, c := range map[string]struct {
		head  string
		after time.Duration
		rests bool
	}{
		"an event stream":          {eventStreamHead, 0, true},
		"another stream, at first": {otherStreamHead, 0, false},
		"another stream, later":    {otherStreamHead, 2 * time.Second, true},
		"a download with a length": {"HTTP/1.1 200 OK\r\nContent-Length: 999999\r\n\r\n", 2 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				up := newStreaming(t, c.head+asChunk("hello"))
				sc := newSidecar(t, to(up), inCleartext, withMemory(8<<20))
				client := dialRaw(t, sc.addr).send(getRoot)
				client.head()
				client.expect(asChunk("hello"))
				time.Sleep(c.after)
				synctest.Wait()
				if rests := sc.Buffered() < stream.SmallBuffer; rests != c.rests {
					t.Errorf("it holds %d bytes", sc.Buffered())
				}
			})
		})
	}
}

func TestEventsOfAnySizeArriveWholeAndAtOnce(t *testing.T) {
	edges := []int{stream.TinyBuffer, stream.SmallBuffer, stream.BodyBuffer}
	size := rapid.Custom(func(t *rapid.T) int {
		return rapid.SampledFrom(edges).Draw(t, "edge") + rapid.IntRange(-12, 4).Draw(t, "offset")
	})
	for seed := range 20 {
		runRow(t, fmt.Sprint(seed), seed%2 == 0, func(t *testing.T) { // half of them on real sockets
			up := newStreaming(t, eventStreamHead)
			sc := newSidecar(t, to(up), inCleartext, func(s *setup) { s.settings.Limits.Memory = 8 << 20 })
			client := dialRaw(t, sc.addr).send(getRoot)
			client.head()
			events := httputil.NewChunkedReader(client.in)
			for i, n := range rapid.SliceOfN(size, 10, 10).Example(seed) {
				event := strings.Repeat(fmt.Sprint(i), n)
				go up.conn(0).write(asChunk(event))
				got := make([]byte, n)
				client.patient()
				if _, err := io.ReadFull(events, got); err != nil || string(got) != event {
					t.Fatalf("seed %d: event %d of %d bytes has not arrived whole: %v", seed, i, n, err)
				}
			}
			up.conn(0).write(asChunk("small"))
			until(t, "the stream waits without its buffers", func() bool { return sc.Buffered() < stream.SmallBuffer })
		})
	}
}

func TestASilentStreamOnARealSocketEndsAfterItsIdleTime(t *testing.T) {
	t.Parallel()
	up := newStreaming(t, eventStreamHead)
	dialRaw(t, newSidecar(t, to(up), streamIdle(1100*time.Millisecond)).addr).send(getRoot).head()
	up.conn(0).expectGone()
}

func TestAStreamWakesAtTheMemoryLimit(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newStreaming(t, eventStreamHead)
		sc := newSidecar(t, to(up), inCleartext, withMemory(1<<20))
		clients := fillWithStreams(t, sc)
		event := asChunk(strings.Repeat("x", 2000))
		for i := range clients {
			up.conn(i).write(event)
		}
		for _, c := range clients {
			c.expect(event)
		}
	})
}

// fillWithStreams opens streams until one is refused.
func fillWithStreams(t *testing.T, sc *sidecar) (clients []*client) {
	for {
		c := dialRaw(t, sc.addr).send(getRoot)
		if !strings.HasPrefix(c.head(), "HTTP/1.1 200") {
			c.close()
			return clients
		}
		clients = append(clients, c)
		synctest.Wait()
	}
}

func TestAStreamWhoseClientHasClosedItsSideEndsEarlyOnlyIfMemoryIsShort(t *testing.T) {
	const pause, limit = 15 * time.Second, 5 * time.Second // the client closes within the limit, so it may still listen
	for _, row := range []struct {
		head  string
		short bool
		want  time.Duration
	}{{eventStreamHead, false, pause}, {eventStreamHead, true, limit}, {otherStreamHead, false, pause}, {otherStreamHead, true, limit}} {
		memnet.Test(t, func(t *testing.T) {
			up := newStreaming(t, row.head)
			sc := newSidecar(t, to(up), inCleartext, withMemory(1<<20), halfClose(limit), halfClosePause(pause))
			c := dialRaw(t, sc.addr).send(getRoot)
			c.head()
			time.Sleep(2 * time.Second)
			if row.short {
				fillWithStreams(t, sc)
			}
			began := time.Now()
			c.fin()
			up.conn(0).expectGone()
			expectElapsed(t, began, row.want, time.Second)
		})
	}
}

func TestSmallRequestsPassAClientsOwnDownloadsBeside480Streams(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t, inCleartext, func(s *setup) { s.settings.Limits.Memory = 16 << 20 })
		openStreams(t, sc, 480)
		v := newVisitor(t, sc)
		v.get(4, "/video")
		time.Sleep(50 * time.Millisecond)
		v.expect(v.answered, 3*time.Second, v.get(20, "/"))
	})
}

func TestStreamsThatHaveEndedLeaveNoDiscountInPacing(t *testing.T) {
	startAtOnce := func(streams int) (n int) {
		memnet.Test(t, func(t *testing.T) {
			sc := newGallery(t, inCleartext, func(s *setup) { s.settings.Limits.HalfClosePause = time.Second })
			for _, c := range openStreams(t, sc, streams) {
				c.close()
			}
			until(t, "the streams have ended", func() bool { return sc.Active() == 0 })
			v := newVisitor(t, sc)
			for range 50 {
				synctest.Wait() // in a burst, the count would depend on the scheduler
				v.get(1, "/poll")
			}
			synctest.Wait()
			n = sc.Active()
		})
		return n
	}
	if before, after := startAtOnce(0), startAtOnce(30); after != before {
		t.Errorf("%d requests start at once, but %d after some streams", before, after)
	}
}

// openStreams opens event streams of a gallery.
func openStreams(t *testing.T, sc *sidecar, n int) (clients []*client) {
	t.Helper()
	for range n {
		c := dialRaw(t, sc.addr).send("GET /events HTTP/1.1\r\nHost: a\r\n\r\n")
		if head := c.head(); !strings.HasPrefix(head, "HTTP/1.1 200") {
			t.Fatalf("stream %d got %q", len(clients)+1, head)
		}
		clients = append(clients, c)
		synctest.Wait()
	}
	return clients
}
