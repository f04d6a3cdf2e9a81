package stream

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// Buffer sizes: for the beginning of a head, a usual head, a body, and the largest common
// head.
const (
	TinyBuffer  = 512
	SmallBuffer = 4 << 10
	BodyBuffer  = 16 << 10
	LargeBuffer = 64 << 10
)

// Buffers lends buffers, which are held only while they contain data. The zero value is
// ready to use.
type Buffers struct {
	tiny, small, body, large sync.Pool

	lent atomic.Int64 // bytes
}

// Buffer is lent memory, to be given back with Release.
type Buffer struct {
	B     []byte // may be used in its whole length
	owner *Buffers
	home  *sync.Pool // nil if the size is none of the common ones
}

// Lend returns a buffer of at least size bytes.
func (bs *Buffers) Lend(size int) *Buffer {
	switch {
	case size <= TinyBuffer:
		return bs.lend(&bs.tiny, TinyBuffer)
	case size <= SmallBuffer:
		return bs.lend(&bs.small, SmallBuffer)
	case size <= BodyBuffer:
		return bs.lend(&bs.body, BodyBuffer)
	case size <= LargeBuffer:
		return bs.lend(&bs.large, LargeBuffer)
	}
	size = 1 << bits.Len(uint(size-1)) // so that a growing head is copied a few times only
	bs.lent.Add(int64(size))
	return &Buffer{B: make([]byte, size), owner: bs}
}

// Lent returns how many bytes are lent now, including those in pipes.
func (bs *Buffers) Lent() int64 { return bs.lent.Load() }

func (bs *Buffers) lend(p *sync.Pool, size int) *Buffer {
	bs.lent.Add(int64(size))
	if b, ok := p.Get().(*Buffer); ok {
		return b
	}
	return &Buffer{B: make([]byte, size), owner: bs, home: p}
}

// Release gives the buffer back. The caller must not use it again. Releasing a nil buffer
// does nothing.
func (b *Buffer) Release() {
	if b == nil {
		return
	}
	b.owner.lent.Add(-int64(len(b.B)))
	if b.home != nil {
		b.home.Put(b)
	}
}

// Abandon is Release for a buffer that another goroutine may still read: it no longer counts as
// lent, and is never lent again.
func (b *Buffer) Abandon() {
	if b != nil {
		b.home = nil
		b.Release()
	}
}
