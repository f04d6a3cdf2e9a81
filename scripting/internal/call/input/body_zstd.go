package input

import (
	"bytes"
	"errors"
	"io"
	"weak"

	"github.com/klauspost/compress/zstd"
)

const (
	zstdWindow     = 8 << 20          // the largest that HTTP allows (RFC 9659 section 3), and what a decoder may allocate
	zstdFirstBlock = 128<<10 + 18 + 3 // the most bytes up to the end of the first block (RFC 8878 section 3.1.1)
	zstdDecoders   = 2                // that are in use at the same time
)

// idleDecoders limits the memory for zstd. A decoder allocates the window that a body declares, however
// short the body is, so bodies take turns. A turn waits for no client: it decodes what has arrived.
// The pointers are weak, so that a window is freed when no more such bodies come.
//
//nolint:gochecknoglobals // limits memory, which the whole process shares; keeps nothing of a request
var idleDecoders = func() chan weak.Pointer[zstd.Decoder] {
	idle := make(chan weak.Pointer[zstd.Decoder], zstdDecoders)
	for range zstdDecoders {
		idle <- weak.Pointer[zstd.Decoder]{}
	}
	return idle
}()

// copyZstd writes at most limit bytes of a decoded body to w.
func copyZstd(w io.Writer, body []byte, limit int64) (n int64, err error) {
	decoder := (<-idleDecoders).Value()
	defer func() { idleDecoders <- weak.Make(decoder) }()
	if decoder == nil { // without concurrency, it starts no goroutine and needs no Close
		decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(zstdWindow))
		if err != nil {
			return 0, err
		}
	}
	if err := decoder.Reset(bytes.NewReader(body)); err != nil {
		return 0, err
	}
	n, err = io.Copy(w, io.LimitReader(decoder, limit))
	if errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		err = errors.New("it needs a zstd window of more than 8 MiB, which HTTP does not allow; compress it with a smaller one")
	}
	return n, err
}
