package proxy_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

func TestABackendIsBlamedForCallsWhileItIsKnownToSpeakHTTP2(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		var play atomic.Pointer[script]
		told := new(failures)
		sc := newSidecar(t, to(newUpstream(t, func(c *far) {
			_, _ = io.ReadFull(c.nc, make([]byte, len(http2.ClientPreface)))
			(*play.Load())(c)
		})), speaking(cluster.ByRequest), told.option(), policy(func(p *cluster.Policy) { p.Response, p.Retries = time.Second, 0 }))
		serves := func(c *far) {
			f := &framer{t, c.nc, http2.NewFramer(c.nc, c.nc)}
			_ = f.WriteSettings()
			for id := range f.requests() {
				_ = f.head(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "0")
				time.Sleep(time.Second)
				return
			}
		}
		freezes := func(*far) { time.Sleep(2 * time.Second) }
		closes := func(*far) { time.Sleep(100 * time.Millisecond) }
		speaksHTTP1 := func(c *far) {
			c.write("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")
			time.Sleep(time.Second)
		}
		conn := dialGRPC(t, sc.addr)
		for i, step := range []struct {
			play     script
			code     codes.Code
			failures int // so far
		}{
			{freezes, codes.Unavailable, 0}, {closes, codes.Unavailable, 0},
			{serves, codes.OK, 0}, {freezes, codes.Unavailable, 1}, {closes, codes.Unavailable, 2},
			{speaksHTTP1, codes.Unimplemented, 2}, {freezes, codes.Unavailable, 2}, {closes, codes.Unavailable, 2},
		} {
			play.Store(&step.play)
			_, err := askGRPC(t.Context(), t, conn, "x")
			time.Sleep(5 * time.Second) // the connection ends
			if status.Code(err) != step.code || len(told.all()) != step.failures {
				t.Fatalf("step %d: got %v, with the failures %v", i, err, told.all())
			}
		}
	})
}

// The sidecar has no OnDone here, so nothing else measures the age of a request.
func TestACancelledCallIsAbandonedNearItsDeadlineOrAfterHalfClose(t *testing.T) {
	faketime.Parallel(t)
	for name, row := range map[string]struct {
		fields    []string
		after     time.Duration
		abandoned bool
	}{
		"soon":              {nil, 900 * time.Millisecond, false},
		"late":              {nil, 1100 * time.Millisecond, true},
		"before a deadline": {[]string{"grpc-timeout", "200m"}, 140 * time.Millisecond, false},
		"near a deadline":   {[]string{"grpc-timeout", "200m"}, 160 * time.Millisecond, true},
	} {
		for _, ends := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", complete ", ends), func(t *testing.T) {
				inMemory(t, func(t *testing.T) {
					var waited atomic.Int64
					sc := beforeFrames(t, func(*framer, uint32) {}, func(s *setup) {
						s.options.OnAbandoned = func(_ *cluster.Backend, d time.Duration) { waited.Add(int64(d)) }
					})
					time.Sleep(time.Minute)
					client := openFrames(t, sc.addr)
					client.beginCall(1, ends, row.fields...)
					time.Sleep(row.after)
					client.reset(1, http2.ErrCodeCancel)
					time.Sleep(5 * time.Second)
					if got := time.Duration(waited.Load()); row.abandoned && got != row.after || !row.abandoned && got != 0 {
						t.Errorf("it was abandoned after %v", got)
					}
				})
			})
		}
	}
}

func TestInjectedBreaksAreUnavailableForACall(t *testing.T) {
	faketime.Parallel(t)
	const message = "\x00\x00\x00\x00\x03\x0a\x01x"
	for name, row := range map[string]struct {
		inject   proxy.Injection
		messages int
		code     codes.Code
	}{
		"a reset":                {proxy.Injection{Reset: true, Cut: -1}, 0, codes.Unavailable},
		"a cut at the start":     {proxy.Injection{Cut: 0}, 0, codes.Unavailable},
		"a cut in a prefix":      {proxy.Injection{Cut: 10}, 1, codes.Unavailable},
		"a cut in a message":     {proxy.Injection{Cut: 15}, 1, codes.Unavailable},
		"a cut between messages": {proxy.Injection{Cut: 16}, 2, codes.Unavailable},
		"a cut beyond the end":   {proxy.Injection{Cut: 25}, 3, codes.OK},
	} {
		for _, piece := range []int{1, 3, 100} {
			t.Run(fmt.Sprint(name, " in pieces of ", piece), func(t *testing.T) {
				inMemory(t, func(t *testing.T) {
					sc := beforeFrames(t, func(f *framer, id uint32) {
						_ = f.head(id, false, ":status", "200", "content-type", "application/grpc")
						for data := range slices.Chunk([]byte(strings.Repeat(message, 3)), piece) {
							_ = f.WriteData(id, false, data)
							time.Sleep(time.Millisecond)
						}
						_ = f.head(id, true, "grpc-status", "0")
					})
					sc.reroute(decided{proxy.Decision{Cluster: sc.cluster, Inject: &row.inject}})
					got, err := askGRPC(t.Context(), t, dialGRPC(t, sc.addr), "x")
					if status.Code(err) != row.code || strings.Join(got, "") != strings.Repeat("x", row.messages) {
						t.Errorf("got %q, %v", got, err)
					}
					time.Sleep(time.Second) // the backend ends
				})
			})
		}
	}
}

func TestDeadlineExceededFromABackendIsNoSuccessNearTheDeadline(t *testing.T) {
	faketime.Parallel(t)
	for _, row := range []struct {
		status    string
		after     time.Duration
		abandoned bool
	}{{"4", 900 * time.Millisecond, true}, {"4", 100 * time.Millisecond, false}, {"5", 900 * time.Millisecond, false}} {
		t.Run(fmt.Sprint(row), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				var abandoned atomic.Bool
				sc := beforeFrames(t, func(f *framer, id uint32) {
					time.Sleep(row.after)
					_ = f.head(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", row.status)
				}, func(s *setup) {
					s.options.OnAbandoned = func(*cluster.Backend, time.Duration) { abandoned.Store(true) }
				})
				client := openFrames(t, sc.addr)
				client.beginCall(1, true, "grpc-timeout", "1S")
				heard := client.hear(1)
				got := heard.field("grpc-status")
				time.Sleep(time.Second)
				b := sc.cluster.Backends()[0]
				if got != row.status || abandoned.Load() != row.abandoned || b.Failing() != row.abandoned || b.Counters().Successes.Load() == 0 != row.abandoned {
					t.Errorf("got %s; abandoned: %v, failing: %v, %d successes", got, abandoned.Load(), b.Failing(), b.Counters().Successes.Load())
				}
			})
		})
	}
}
