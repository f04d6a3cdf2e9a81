//go:build !race

// With the race detector, a slice that grows allocates more.

package coding_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"outrider/scripting/support/coding"
)

// withLargeWindow compresses as a stream, whose head has no length.
func withLargeWindow(t *testing.T, name string, plain []byte) []byte {
	var out bytes.Buffer
	var w io.WriteCloser = brotli.NewWriterOptions(&out, brotli.WriterOptions{Quality: 2, LGWin: 24})
	if name == "zstd" {
		w, _ = zstd.NewWriter(&out, zstd.WithWindowSize(8<<20)) // the option is valid
	}
	if _, err := w.Write(plain); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestDecodingTakesMemoryByItsLimitAndNotByTheWindow(t *testing.T) {
	const limit = 1 << 20
	var lines []byte
	for i := range 20_000 {
		lines = fmt.Appendf(lines, "the information in line %d is available\n", i) // Brotli's dictionary has these words
	}
	text := bytes.Repeat(lines, 16)
	for _, name := range []string{"br", "zstd"} {
		for size, want := range map[int]error{100: nil, limit: nil, limit + 1: coding.ErrTooLarge, len(text): coding.ErrTooLarge} {
			body := withLargeWindow(t, name, text[:size])
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			plain, err := coding.Decode(name, body, limit)
			runtime.ReadMemStats(&after)
			if !errors.Is(err, want) || err == nil && !bytes.Equal(plain, text[:size]) {
				t.Errorf("%s of %d bytes: got %d bytes, %v", name, size, len(plain), err)
			}
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > coding.Overhead*limit {
				t.Errorf("%s of %d bytes allocates %d", name, size, allocated)
			}
		}
	}
}
