package coding

import (
	"bytes"
	"errors"
	"io"
	"weak"

	"github.com/klauspost/compress/zstd"
)

const (
	// ZstdFirstBlock is the most bytes of a zstd body up to the end of its first block (RFC 8878, 3.1.1).
	// Fewer may decode to nothing.
	ZstdFirstBlock = 18 + 3 + zstdBlock

	zstdBlock    = 128 << 10 // the largest block, encoded or decoded
	zstdWindow   = 8 << 20   // the largest that HTTP allows (RFC 9659, 3)
	zstdDecoders = 2         // that are in use at the same time
)

var errZstdWindow = errors.New("it needs a zstd window of more than 8 MiB, which HTTP does not allow; compress it with a smaller one")

// idleDecoders limits the memory for zstd. A decoder allocates a whole window, however short the body
// is, so bodies take turns. The pointers are weak, so that a window is freed when no more such bodies come.
//
//nolint:gochecknoglobals // limits memory, which the whole process shares; keeps nothing of a request
var idleDecoders = func() chan weak.Pointer[zstd.Decoder] {
	idle := make(chan weak.Pointer[zstd.Decoder], zstdDecoders)
	for range zstdDecoders {
		idle <- weak.Pointer[zstd.Decoder]{}
	}
	return idle
}()

// zstdReader holds one of the shared decoders until it is closed.
type zstdReader struct{ decoder *zstd.Decoder }

// newZstdReader waits for an idle decoder. No frame may need a larger window than the first, unless HTTP allows it.
func newZstdReader(body io.Reader, firstWindow uint64) (_ io.ReadCloser, err error) {
	r, most := zstdReader{(<-idleDecoders).Value()}, zstd.WithDecoderMaxMemory(max(firstWindow, zstdWindow))
	if r.decoder == nil { // without concurrency, it starts no goroutine and needs no Close
		r.decoder, err = zstd.NewReader(body, most, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
	} else {
		err = r.decoder.ResetWithOptions(body, most)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r zstdReader) Read(p []byte) (int, error) {
	n, err := r.decoder.Read(p)
	if errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		err = errZstdWindow
	}
	return n, err
}

func (r zstdReader) Close() error {
	idleDecoders <- weak.Make(r.decoder)
	return nil
}

// withSmallZstdWindow shrinks the window that the first frame declares, and returns its size. Any window that exceeds
// the output gives the same result, and the decoder is at most one block ahead of its reader.
func withSmallZstdWindow(body []byte, limit int64) (_ io.Reader, window uint64) {
	var header zstd.Header
	blocks, err := header.DecodeAndStrip(body)
	enough := uint64(limit + zstdBlock)
	switch {
	case err != nil: // the decoder reports it
		return bytes.NewReader(body), 0
	case windowOf(&header) <= enough:
		return bytes.NewReader(body), windowOf(&header)
	}
	header.SingleSegment, header.WindowSize = false, enough
	start, _ := header.AppendTo(nil) // never fails, and rounds the window up
	_ = header.Decode(start)
	return io.MultiReader(bytes.NewReader(start), bytes.NewReader(blocks)), header.WindowSize
}

// CheckZstdWindow returns an error if a body begins with a frame whose window HTTP does not allow. NewReader
// accepts that frame, and takes no more memory for it than its limit needs.
func CheckZstdWindow(body []byte) error {
	var header zstd.Header
	if header.Decode(body) == nil && windowOf(&header) > zstdWindow {
		return errZstdWindow
	}
	return nil
}

func windowOf(header *zstd.Header) uint64 {
	if header.SingleSegment {
		return header.FrameContentSize
	}
	return header.WindowSize
}
