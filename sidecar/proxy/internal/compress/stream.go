// Package compress decides which responses get gzip, rewrites their heads and entity tags, and encodes
// their bodies.
//
// No response owns an encoder, which takes about a megabyte. A [Stream] borrows one for the bytes that have
// arrived, and returns it before any wait. Each such batch is deflated by itself and ends on a byte
// boundary, so the batches together are one gzip member (RFC 1952).
package compress

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/flate"

	"outrider/sidecar/http1"
)

const (
	level     = 1        // level 4 takes a quarter more time, and saves about 6 % of the output
	batchSize = 64 << 10 // of input; larger batches hardly compress better

	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff" // deflate, without a name or a time
)

// Stream encodes one body as gzip in HTTP/1.1 chunks. The zero value is inactive. One goroutine at a time
// may use it, and may drop it at any point.
type Stream struct {
	pool      *Pool
	encoder   *encoder // nil between batches
	crc, size uint32   // of the input so far
	begun     bool     // the gzip header was written
}

// Pool holds the encoders that streams share. The zero value is ready for concurrent use.
type Pool struct{ idle sync.Pool }

// encoder writes to memory, so none of its writes can fail.
type encoder struct {
	deflate *flate.Writer
	out     bytes.Buffer
	taken   int // bytes of input in this batch
}

// NewStream returns an active stream.
func (p *Pool) NewStream() Stream { return Stream{pool: p} }

// Active reports whether the stream comes from NewStream.
func (s *Stream) Active() bool { return s.pool != nil }

// Pending reports whether a batch has begun. The caller must call Flush before it waits for anything.
func (s *Stream) Pending() bool { return s.encoder != nil }

// Full reports whether the batch is large enough to be flushed although more input has arrived.
func (s *Stream) Full() bool { return s.Pending() && s.encoder.taken >= batchSize }

// Add adds data to the batch.
func (s *Stream) Add(data []byte) {
	e := s.borrow()
	_, _ = e.deflate.Write(data)
	e.taken += len(data)
	s.crc = crc32.Update(s.crc, crc32.IEEETable, data)
	s.size += uint32(len(data))
}

// Flush appends the pending batch to dst as a chunk, with which a client can decode all input so far.
func (s *Stream) Flush(dst []byte) []byte {
	_ = s.borrow().deflate.Flush()
	return s.endBatch(dst)
}

// Finish is Flush for the end of a complete body. It does not append the empty last chunk.
func (s *Stream) Finish(dst []byte) []byte {
	e := s.borrow()
	_ = e.deflate.Close()
	trailer := binary.LittleEndian.AppendUint32(e.out.AvailableBuffer(), s.crc)
	e.out.Write(binary.LittleEndian.AppendUint32(trailer, s.size))
	return s.endBatch(dst)
}

// borrow returns the encoder of the batch, which it begins if necessary.
func (s *Stream) borrow() *encoder {
	if s.encoder != nil {
		return s.encoder
	}
	e, _ := s.pool.idle.Get().(*encoder)
	if e == nil {
		e = new(encoder)
		e.deflate, _ = flate.NewWriter(nil, level) // fails only for an unknown level
	}
	e.out.Reset()
	e.deflate.Reset(&e.out)
	if !s.begun {
		e.out.WriteString(gzipHeader)
	}
	s.encoder, s.begun, e.taken = e, true, 0
	return e
}

// endBatch appends the output as a chunk, and returns the encoder to the pool.
func (s *Stream) endBatch(dst []byte) []byte {
	out := s.encoder.out.Bytes()
	dst = append(http1.AppendChunkSize(dst, len(out)), out...)
	s.pool.idle.Put(s.encoder)
	s.encoder = nil
	return append(dst, "\r\n"...)
}
