package coding

import (
	"errors"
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

// zstd --long and its levels from 20 on declare such a window when they read from a pipe.
func TestOnlyAFirstFrameMayDeclareAWindowThatHTTPForbids(t *testing.T) {
	widest := strings.Replace(wideFrame, "\x68", "\x88", 1) // 128 MiB
	wider := strings.Replace(wideFrame, "\x68", "\x69", 1)  // 9 MiB
	for _, limit := range []int64{100, 8 << 20, 20 << 20, 100} {
		for range zstdDecoders + 1 { // each decoder is used again
			if plain, err := Decode("zstd", []byte(widest), limit); err != nil || string(plain) != "{}" {
				t.Errorf("with a limit of %d: %q, %v", limit, plain, err)
			}
			if _, err := Decode("zstd", []byte(wideFrame+wider), limit); !errors.Is(err, errZstdWindow) {
				t.Errorf("a second frame, with a limit of %d: %v", limit, err)
			}
		}
	}
}
