package proxy_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
)

// halfOfGallery is the number of requests that take half of a gallery's memory, and so start without pacing.
const halfOfGallery = 1 << 20 / budget.UsualCost

// newGallery returns a sidecar with 2 MiB, whose app has photos, long polls, endless videos and short pages.
func newGallery(t *testing.T, options ...option) *sidecar {
	t.Helper()
	photo := strings.Repeat("p", 100_000)
	up := newUpstream(t, func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			switch strings.Fields(r.raw)[1] {
			case "/resized":
				<-time.After(500 * time.Millisecond)
				fallthrough
			case "/rendered":
				<-time.After(100 * time.Millisecond)
				fallthrough
			case "/photo":
				c.write(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(photo), photo))
			case "/video":
				c.write("HTTP/1.1 200 OK\r\n\r\n")
				for err := error(nil); err == nil; {
					_, err = fmt.Fprint(c.nc, photo)
				}
				return
			case "/events":
				c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: 1\n\n")
			case "/watch":
				c.write("HTTP/1.1 200 OK\r\n\r\n{}\n")
			case "/poll":
			default:
				c.write(ok)
			}
		}
	})
	return newSidecar(t, append([]option{to(up), scarceMemory, func(s *setup) { s.settings.Limits.Memory = 2 << 20 }}, options...)...)
}

// visitor is an HTTP/2 client with large windows that reads 250 kB in a second.
type visitor struct {
	*framer
	next uint32

	// mu guards the streams that have got a head, that are complete, and that were refused.
	mu                          sync.Mutex
	answered, complete, refused map[uint32]bool
}

func newVisitor(t *testing.T, sc *sidecar) *visitor {
	t.Helper()
	nc, err := dial(sc.addr, http2.NextProtoTLS)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = fmt.Fprint(nc, http2.ClientPreface)
	v := &visitor{framer: &framer{t, nc, http2.NewFramer(nc, nc)}, next: 1}
	v.answered, v.complete, v.refused = map[uint32]bool{}, map[uint32]bool{}, map[uint32]bool{}
	v.allow(1 << 30)
	var reading sync.WaitGroup
	reading.Go(v.read)
	t.Cleanup(func() { _ = nc.Close(); reading.Wait() })
	return v
}

func (v *visitor) read() {
	for {
		frame, err := v.ReadFrame()
		if err != nil {
			return
		}
		h := frame.Header()
		v.mu.Lock()
		switch {
		case h.Type == http2.FrameHeaders:
			v.answered[h.StreamID] = true
		case h.Type == http2.FrameData && h.Flags.Has(http2.FlagDataEndStream):
			v.complete[h.StreamID] = true
		case h.Type == http2.FrameRSTStream:
			v.refused[h.StreamID] = frame.(*http2.RSTStreamFrame).ErrCode == http2.ErrCodeRefusedStream
		}
		v.mu.Unlock()
		<-time.After(time.Duration(h.Length) * time.Second / 250_000)
	}
}

// get sends a request n times, and returns the streams.
func (v *visitor) get(n int, path string, fields ...string) (streams []uint32) {
	for range n {
		_ = v.head(v.next, true, append([]string{":method", "GET", ":scheme", "http", ":authority", "a", ":path", path}, fields...)...)
		streams = append(streams, v.next)
		v.next += 2
	}
	return streams
}

// expect waits, and then checks that all streams are in one of the visitor's sets.
func (v *visitor) expect(set map[uint32]bool, after time.Duration, streams []uint32) {
	v.t.Helper()
	<-time.After(after)
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, id := range streams {
		if !set[id] {
			v.t.Fatalf("stream %d is missing after %v: %d are answered, %d complete, %d reset", id, after, len(v.answered), len(v.complete), len(v.refused))
		}
	}
}

func TestSlowVisitorsGetAllPhotosAndDelayNoOtherClientOfTheirApp(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t)
		first, second := newVisitor(t, sc), newVisitor(t, sc)
		photos := first.get(60, "/photo")
		second.get(60, "/photo")
		<-time.After(3 * time.Second)
		expectServedAtOnce(t, sc, getRoot)
		if sc.Active() > halfOfGallery+4 { // the other visitor and the express lanes
			t.Errorf("%d requests run", sc.Active())
		}
		first.expect(first.complete, 22*time.Second, photos) // the link needs 24 s
		second.expect(second.complete, 0, photos)
	})
}

func TestThirtySlowVisitorsOfAnAppThatTakes100msFitInto16MiB(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t, func(s *setup) { s.settings.Limits.Memory = 16 << 20 })
		for i := range 50 {
			if i < 30 {
				newVisitor(t, sc).get(100, "/rendered")
			}
			<-time.After(100 * time.Millisecond)
			expectServedAtOnce(t, sc, getRoot)
		}
	})
}

func TestSlowVisitorsOfAnHTTP2BackendLeaveRoomForItsWindows(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		photo, ln := make([]byte, 300_000), listen(t)
		backend := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/photo" {
				_, _ = fmt.Fprint(w, "ok")
				return
			}
			<-time.After(100 * time.Millisecond)
			_, _ = w.Write(photo)
		})}
		backend.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = backend.Serve(ln) }()
		defer backend.Close()
		sc := newSidecar(t, at(netip.MustParseAddrPort(ln.Addr().String())), policy(func(p *cluster.Policy) { p.Protocol = cluster.HTTP2 }),
			func(s *setup) { s.settings.Limits.Memory = 16 << 20 })
		v := newVisitor(t, sc)
		v.expect(v.answered, time.Second, v.get(1, "/"))
		for range 3 {
			newVisitor(t, sc).get(100, "/photo")
			<-time.After(10 * time.Millisecond)
		}
		<-time.After(2 * time.Second)
		expectServedAtOnce(t, sc, getRoot)
	})
}

func TestScriptsAndLaterRequestsPassThePhotosOfTheirPage(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		v := newVisitor(t, newGallery(t))
		v.get(40, "/photo", "sec-fetch-dest", "image")
		scripts := v.get(3, "/app.js", "sec-fetch-dest", "script")
		v.get(40, "/photo", "sec-fetch-dest", "image")
		v.expect(v.complete, 5*time.Second, scripts)
		v.expect(v.complete, 5*time.Second, v.get(5, "/api"))
	})
}

func TestLongPollsHoldNoRequestBack(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		v := newVisitor(t, newGallery(t))
		v.get(30, "/poll")
		v.expect(v.complete, time.Second, v.get(1, "/api"))
	})
}

func TestRequestsGetPastEndlessResponsesThatFillTheLink(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t, func(s *setup) { s.settings.Limits.HeadTimeout = time.Second })
		v := newVisitor(t, sc)
		v.get(14, "/video")
		v.expect(v.complete, 25*time.Second, v.get(5, "/api"))
	})
}

func TestClientThatAwaitsAllHeadsBeforeItOpensItsWindowsGetsThem(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		v := newVisitor(t, newGallery(t))
		_ = v.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1})
		v.expect(v.answered, time.Second, v.get(30, "/photo"))
	})
}

func TestTrustedProxyIsNotPaced(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t, func(s *setup) { s.settings.Trusted = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
		newVisitor(t, sc).get(30, "/poll")
		if <-time.After(time.Millisecond); sc.Active() != 30 {
			t.Errorf("%d of 30 requests run", sc.Active())
		}
	})
}

func TestCancelledDownloadsLeaveTheQueue(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		v := newVisitor(t, newGallery(t))
		v.get(20, "/video")
		for range 2 {
			photos := v.get(80, "/photo")
			<-time.After(10 * time.Millisecond)
			for _, id := range photos {
				v.reset(id, http2.ErrCodeCancel)
			}
			<-time.After(50 * time.Millisecond)
		}
		v.get(70, "/photo")
		v.expect(v.answered, 5*time.Second, v.get(1, "/api", "sec-fetch-dest", "empty"))
	})
}

func TestDownloadsBeyondTheRoomToWaitAreRefusedAsUnprocessed(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t, func(s *setup) { s.settings.Limits.Streams = 400 })
		slow, other := newVisitor(t, sc), newVisitor(t, sc)
		photos := slow.get(300, "/photo", "cookie", strings.Repeat("c", 3500))
		slow.expect(slow.refused, 3*time.Second, photos[280:])
		other.expect(other.complete, 5*time.Second, other.get(10, "/photo"))
	})
}

func TestClickPassesThePhotosBesideRequestsThatNeverEnd(t *testing.T) {
	for path, limit := range map[string]time.Duration{"/events": 3 * time.Second, "/poll": 3 * time.Second, "/watch": 13 * time.Second} {
		t.Run(path, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				v := newVisitor(t, newGallery(t, func(s *setup) { s.settings.Limits.HeadTimeout = 10 * time.Second }))
				v.get(80, "/photo", "sec-fetch-dest", "image")
				<-time.After(time.Second)
				v.get(4, path, "sec-fetch-dest", "empty")
				<-time.After(time.Second)
				v.expect(v.complete, limit, v.get(1, "/next", "sec-fetch-dest", "document"))
			})
		})
	}
}

func TestClickPassesTheDownloadsThatAScriptHasStarted(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		v := newVisitor(t, newGallery(t))
		v.get(80, "/photo", "sec-fetch-dest", "empty")
		<-time.After(time.Second)
		v.expect(v.complete, 4*time.Second, v.get(1, "/next", "sec-fetch-dest", "document"))
	})
}

func TestLongPollsAndEventStreamsHoldNoRequestBackOnAFullLink(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		v := newVisitor(t, newGallery(t, func(s *setup) { s.settings.Limits.HeadTimeout = 10 * time.Second }))
		v.get(1, "/video")
		<-time.After(time.Second)
		v.get(10, "/poll")
		v.get(5, "/events")
		v.expect(v.complete, 5*time.Second, v.get(1, "/api"))
	})
}

func TestSlowAppDoesNotEndThePacingOfItsVisitor(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newGallery(t)
		v := newVisitor(t, sc)
		v.get(10, "/photo")
		v.get(90, "/resized")
		if <-time.After(20 * time.Second); sc.Active() > halfOfGallery+8 { // and those that start while the app works
			t.Errorf("%d requests run", sc.Active())
		}
	})
}
