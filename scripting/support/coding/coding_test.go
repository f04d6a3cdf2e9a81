package coding_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting/support/coding"
)

// encoders has a way to write each coding. The windows exceed what the limits of the tests need.
var encoders = []struct {
	coding string
	open   func(w io.Writer, size int) io.WriteCloser
}{
	{"gzip", func(w io.Writer, _ int) io.WriteCloser { return gzip.NewWriter(w) }},
	{"deflate", func(w io.Writer, _ int) io.WriteCloser { return zlib.NewWriter(w) }},
	{"deflate", func(w io.Writer, _ int) io.WriteCloser { raw, _ := flate.NewWriter(w, 1); return raw }},
	{"br", func(w io.Writer, _ int) io.WriteCloser {
		return brotli.NewWriterOptions(w, brotli.WriterOptions{Quality: 2, LGWin: 22})
	}},
	{"zstd", func(w io.Writer, _ int) io.WriteCloser {
		stream, _ := zstd.NewWriter(w, zstd.WithWindowSize(16<<20), zstd.WithLowerEncoderMem(true))
		return stream
	}},
	{"zstd", func(w io.Writer, size int) io.WriteCloser {
		sized, _ := zstd.NewWriter(nil, zstd.WithWindowSize(1<<20))
		sized.ResetContentSize(w, int64(size))
		return sized
	}},
}

func TestReaderReturnsTheBodyUpToItsLimit(t *testing.T) {
	random := seed.Rand(t)
	noise := make([]byte, 300<<10)
	for i := range noise {
		noise[i] = byte(random.Uint32())
	}
	for _, e := range encoders {
		seed.Check(t, func(t *rapid.T) {
			// The repetition refers far back, so it needs most of the window.
			plain := bytes.Repeat(noise[:rapid.IntRange(1, len(noise)).Draw(t, "period")], 2)
			limit := max(0, len(plain)+rapid.OneOf(rapid.IntRange(-1, 1), rapid.IntRange(-len(plain), 0)).Draw(t, "spare"))
			var body bytes.Buffer
			w := e.open(&body, len(plain))
			if _, err := w.Write(plain); err != nil || w.Close() != nil {
				t.Fatal(err)
			}
			var want error
			if len(plain) > limit {
				plain, want = plain[:limit], coding.ErrTooLarge
			}
			if got, err := coding.Decode(e.coding, body.Bytes(), int64(limit)); !errors.Is(err, want) || !bytes.Equal(got, plain) {
				t.Fatalf("%s: got %d bytes and %v, want %d and %v", e.coding, len(got), err, len(plain), want)
			}
		})
	}
}

// FuzzZstd compares the result with that of the library, which gets the frame as it is.
func FuzzZstd(f *testing.F) {
	const limit = 1000
	single, _ := zstd.NewWriter(nil, zstd.WithSingleSegment(true))
	f.Add(single.EncodeAll(make([]byte, limit), nil))
	f.Add(single.EncodeAll(make([]byte, 1<<20), nil))
	f.Add([]byte("\x28\xB5\x2F\xFD\x00\x68\x11\x00\x00{}"))
	f.Fuzz(func(t *testing.T, body []byte) {
		got, err := coding.Decode("zstd", body, limit)
		library, _ := zstd.NewReader(bytes.NewReader(body), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(8<<20))
		want, damaged := io.ReadAll(io.LimitReader(library, limit+1))
		switch {
		case damaged != nil:
			if err == nil && coding.CheckZstdWindow(body) == nil {
				t.Fatalf("got %d bytes, want %v", len(got), damaged)
			}
		case len(want) > limit:
			if !errors.Is(err, coding.ErrTooLarge) {
				t.Fatalf("got %v, want that it is too large", err)
			}
		case err != nil || !bytes.Equal(got, want):
			t.Fatalf("got %q and %v, want %q", got, err, want)
		}
	})
}
