package logsink

import "sync/atomic"

// ring is a lock-free queue of lines with many writers and one reader. Lines keep the order in
// which their slots were claimed. When the ring is full, new lines are rejected.
//
// The sequence number of a slot encodes its state: 2n if it is free for lap n, and 2n+1 if it
// contains the line of lap n. The zero value is free for the first lap, so that memory is touched
// only when it is used. A slot that was claimed but not yet published blocks the reader, but not
// other writers.
type ring struct {
	slots []slot
	mask  uint64
	_     [cacheLine]byte
	next  atomic.Uint64 // next position to claim
	_     [cacheLine]byte
	read  uint64       // next position to read; used only by the reader
	long  atomic.Int64 // bytes in lines that are longer than keptLine
}

type slot struct {
	word atomic.Uint64
	line []byte // owned by the writer that claimed the slot, then by the reader
	_    [32]byte
}

// cacheLine is the distance that prevents false sharing: processors prefetch lines of 64 bytes in
// pairs.
const cacheLine = 128

// room returns the buffer for a line. It is allocated on first use, for a line of typical length.
func (s *slot) room() []byte {
	if s.line == nil {
		s.line = make([]byte, 0, usualLine)
	}
	return s.line[:0]
}

const usualLine = 512

// keptLine is the maximum buffer size that a slot keeps for its next line.
const keptLine = 1 << 10

// newRing returns a ring for the given number of lines, which must be a power of two.
func newRing(lines int) *ring {
	return &ring{slots: make([]slot, lines), mask: uint64(lines - 1)}
}

// claim reserves the next slot, which the caller fills and publishes. It returns nil if the ring
// is full.
func (r *ring) claim() (s *slot, at uint64) {
	for {
		at = r.next.Load()
		s = &r.slots[at&r.mask]
		switch word := s.word.Load(); {
		case word == r.free(at):
			if r.next.CompareAndSwap(at, at+1) {
				return s, at
			}
		case word < r.free(at):
			return nil, 0 // still contains the line of the previous lap
		}
	}
}

func (r *ring) free(at uint64) uint64 { return at / uint64(len(r.slots)) * 2 }

// publish passes the slot that was claimed at this position to the reader.
func (r *ring) publish(s *slot, at uint64) { s.word.Store(r.free(at) + 1) }

// drain appends the available lines to dst, until it contains at least enough bytes.
func (r *ring) drain(dst []byte, enough int) []byte {
	for len(dst) < enough {
		s := &r.slots[r.read&r.mask]
		if s.word.Load() != r.free(r.read)+1 {
			return dst
		}
		dst = append(dst, s.line...)
		if len(s.line) > keptLine {
			r.long.Add(-int64(len(s.line)))
		}
		if cap(s.line) > keptLine {
			s.line = nil
		}
		s.word.Store(r.free(r.read) + 2)
		r.read++
	}
	return dst
}

// empty reports whether there is nothing to read. Only the reader may call it.
func (r *ring) empty() bool {
	return r.slots[r.read&r.mask].word.Load() != r.free(r.read)+1
}
