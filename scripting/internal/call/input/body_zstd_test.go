package input

import (
	"bytes"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// wideFrame is "{}" in a zstd frame that declares a window of 8 MiB.
const wideFrame = "\x28\xB5\x2F\xFD\x00\x68\x11\x00\x00{}"

// A yieldingWriter lets other goroutines run during a write, and notes if too many writes overlap.
type yieldingWriter struct {
	active  atomic.Int32
	crowded atomic.Bool
}

func (w *yieldingWriter) Write(text []byte) (int, error) {
	if w.active.Add(1) > zstdDecoders {
		w.crowded.Store(true)
	}
	for range 100 {
		runtime.Gosched()
	}
	w.active.Add(-1)
	return len(text), nil
}

func TestOnlyAFewZstdWindowsAreInUseAtOnce(t *testing.T) {
	var w yieldingWriter
	var all sync.WaitGroup
	for range 32 {
		all.Go(func() {
			if err := (&encodedBody{"zstd", 100}).decodeTo(&w, []byte(wideFrame)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if w.crowded.Load() {
		t.Errorf("more than %d bodies were decoded at once", zstdDecoders)
	}
}

func TestZstdDecoderLeaksNothingBetweenBodies(t *testing.T) {
	for body, want := range map[string]string{
		wideFrame[:10]: "unexpected EOF",
		strings.Replace(wideFrame, "\x68", "\x70", 1): "more than 8 MiB",
		strings.Repeat(wideFrame, 100):                "larger than 100 bytes",
	} {
		format := encodedBody{"zstd", 100}
		for range zstdDecoders {
			if err := format.decodeTo(io.Discard, []byte(body)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.20q: %v, want %s", body, err, want)
			}
		}
		if text, err := format.decode([]byte(wideFrame)); err != nil || !bytes.Equal(text, []byte("{}")) {
			t.Errorf("after %.20q: %q, %v", body, text, err)
		}
	}
}
