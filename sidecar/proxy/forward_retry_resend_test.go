package proxy_test

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"outrider/sidecar/cluster"
)

// wholeRequests reads each request to its end, and yields its stream and the length of its body.
func (f *framer) wholeRequests(yield func(stream uint32, length int) bool) {
	f.allow(1 << 30)
	for lengths := make(map[uint32]int); ; {
		frame, err := f.ReadFrame()
		if err != nil {
			return
		}
		if data, ok := frame.(*http2.DataFrame); ok {
			if lengths[data.StreamID] += len(data.Data()); data.StreamEnded() && !yield(data.StreamID, lengths[data.StreamID]) {
				return
			}
		}
	}
}

func TestUnprocessedRequestIsResentWithoutUsingARetry(t *testing.T) {
	t.Parallel()
	for name, refuse := range map[string]func(*framer, uint32){
		"REFUSED_STREAM": func(f *framer, id uint32) { f.reset(id, http2.ErrCodeRefusedStream) },
		"GOAWAY":         func(f *framer, id uint32) { _ = f.WriteGoAway(id-1, http2.ErrCodeNo, nil) },
	} {
		var seen atomic.Int64
		app := frames(t, func(f *framer) {
			for id, length := range f.wholeRequests {
				if seen.Add(1)%4 == 0 {
					f.answer(id, strconv.Itoa(length))
				} else {
					refuse(f, id)
				}
			}
		})
		var blamed failures
		sc := newSidecar(t, at(app), speaking(cluster.HTTP2), retries(0), blamed.option())
		for _, size := range []int{1, 200_000, 1 << 20} {
			if got := sc.ask(t, postOf(size)); got.body != strconv.Itoa(size) || len(blamed.all()) > 0 {
				t.Errorf("after %s, %d bytes got %q; the backend is blamed for %v", name, size, got.body, blamed.all())
			}
		}
	}
}

func TestResendsAreBounded(t *testing.T) {
	t.Parallel()
	var seen atomic.Int64
	app := frames(t, func(f *framer) {
		for id := range f.requests() {
			seen.Add(1)
			f.reset(id, http2.ErrCodeRefusedStream)
		}
	})
	got := newSidecar(t, at(app), speaking(cluster.HTTP2), retries(0)).ask(t, postHello)
	if got.StatusCode != 502 || !strings.Contains(got.body, "REFUSED_STREAM") || seen.Load() != 7 {
		t.Errorf("after %d attempts: %s %q", seen.Load(), got.Status, got.body)
	}
}

func TestRoutineGoAwaysLoseAndRepeatNoRequest(t *testing.T) {
	t.Parallel()
	const last = 19 // the tenth stream
	var processed atomic.Int64
	app := frames(t, func(f *framer) {
		for id := range f.requests() {
			if id == last {
				_ = f.WriteGoAway(last, http2.ErrCodeNo, nil)
			}
			if id <= last {
				processed.Add(1)
				f.answer(id, "ok")
			}
		}
	})
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2), retries(0))
	atOnce(20, func() {
		c := dialRaw(t, sc.addr)
		for range 25 {
			expectOK(t, c.send(postHello).response())
		}
	})
	if n := processed.Load(); n != 500 {
		t.Errorf("500 requests were processed %d times", n)
	}
}

func TestABodyThatIsTooLongToKeepIsSentAgainIfItsStartIsRefused(t *testing.T) {
	t.Parallel()
	const size, window = 3 << 20, 200_000
	var refused atomic.Bool
	app := frames(t, func(f *framer) {
		if refused.Swap(true) {
			for id, length := range f.wholeRequests {
				f.answer(id, strconv.Itoa(length))
			}
			return
		}
		f.allow(window)
		f.readData(window)
		_ = f.WriteGoAway(0, http2.ErrCodeNo, nil)
		f.readData(size)
	})
	if got := newSidecar(t, at(app), speaking(cluster.HTTP2), retries(0)).ask(t, postOf(size)); got.body != strconv.Itoa(size) {
		t.Errorf("got %s %q", got.Status, got.body)
	}
}
