package compress

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzip"
)

const (
	// resultLevel gives nearly the size of level 9, which is many times slower for some content.
	resultLevel = 8

	// chunkSize makes a chunk fill four TLS records, together with the headers of its four HTTP/2 frames.
	chunkSize = 64<<10 - 4*9

	// overhead is about the memory for keeping track of one chunk and its file, in bytes.
	overhead = 256

	// A job pauses after each step of this many bytes, so that a single processor still serves requests.
	// Yielding would not do, since the runtime polls the network only when it has nothing to run.
	stepSize  = 32 << 10
	stepPause = 100 * time.Microsecond
)

// Result is a compressed file.
type Result struct {
	// Chunks is the whole body in HTTP/1.1 chunks. The last one includes the empty chunk that ends the body.
	// The caller must not change them.
	Chunks [][]byte

	// size is the memory that is reserved for the result.
	size int64
	// users counts the responses that are sending the result, and the cache itself until it evicts it.
	users int
}

// builder compresses whole files, one at a time. It has an encoder of its own, so that no response waits for it.
type builder struct {
	account Account
	// limit is the size of the cache in bytes, and so that of the largest result.
	limit atomic.Int64

	// turn is held during a job.
	turn sync.Mutex
	idle sync.Pool
}

// build compresses the content. The result is incomplete if the content cannot be read, or if memory is
// lacking. In either case its size is reserved in the account.
func (b *builder) build(content io.Reader) (r *Result, complete bool) {
	b.turn.Lock()
	defer b.turn.Unlock()
	encoder, _ := b.idle.Get().(*gzip.Writer)
	if encoder == nil {
		encoder, _ = gzip.NewWriterLevel(nil, resultLevel) // fails only for an unknown level
	}
	defer b.idle.Put(encoder)
	var out bytes.Buffer
	encoder.Reset(&out)

	r = new(Result)
	for step := make([]byte, stepSize); b.hasRoom(r); time.Sleep(stepPause) {
		n, err := content.Read(step)
		_, _ = encoder.Write(step[:n])
		if errors.Is(err, io.EOF) {
			_ = encoder.Close()
			return r, b.addFullChunks(r, &out) && b.add(r, out.Bytes(), "0\r\n\r\n")
		}
		if err != nil || !b.addFullChunks(r, &out) {
			break
		}
	}
	return r, false
}

// hasRoom reports whether the result may still fit into the cache.
func (b *builder) hasRoom(r *Result) bool {
	limit := b.limit.Load()
	return limit > 0 && r.size <= limit
}

// addFullChunks moves output to the result, but leaves some for the last chunk. It returns false as add does.
func (b *builder) addFullChunks(r *Result, out *bytes.Buffer) bool {
	for out.Len() > chunkSize {
		if !b.add(r, out.Next(chunkSize), "") {
			return false
		}
	}
	return true
}

// add adds a chunk and the text after it to the result. It returns false if the account has no room.
func (b *builder) add(r *Result, data []byte, after string) bool {
	chunk := slices.Grow([]byte(nil), len(data)+len("ffff\r\n\r\n")+len(after))
	size := int64(cap(chunk)) + overhead
	if !b.account.Reserve(size) {
		return false
	}
	r.Chunks, r.size = append(r.Chunks, append(appendChunk(chunk, data), after...)), r.size+size
	return true
}
