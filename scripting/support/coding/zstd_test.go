package coding

import (
	"io"
	"runtime"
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
			from, err := NewReader("zstd", []byte(wideFrame), 100)
			if err != nil {
				t.Error(err)
				return
			}
			defer from.Close()
			if _, err := io.Copy(&w, from); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if w.crowded.Load() {
		t.Errorf("more than %d bodies were decoded at once", zstdDecoders)
	}
}
