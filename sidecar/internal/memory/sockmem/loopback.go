package sockmem

// loopback counts the sockets on loopback that may have large receive buffers.
//
// Segments are so large there that an autotuned buffer has megabytes after the first 100 kB, and keeps them in a pool.
// The sender fills it in a millisecond, without any help from the sidecar, so a dozen could exceed the memory limit
// between two checks. So all but a few get a fixed size.
type loopback struct{ autotuned, fixedLarge int64 }

// largeSegment is a size in bytes that only the segments of loopback reach.
const largeSegment = 16 << 10

// sizing says how a receive buffer gets its size without pressure.
type sizing uint8

const (
	undecided sizing = iota // the socket has not received much at once
	exempt                  // it is not on loopback, has flow control, or was released
	autotuned
	fixedLarge
	fixedSmall
)

// fixedSize returns the size in bytes; 0 if the kernel chooses it.
func (s sizing) fixedSize() int {
	return [...]int{fixedLarge: largestReceive, fixedSmall: initialReceive}[s]
}

// add decides about a socket that receives much data for the first time.
func (l *loopback) add(b *buffers, limit int64) {
	if b.flowControlled || b.inspect().segment < largeSegment {
		b.sizing = exempt
		return
	}
	b.sizing = l.next(limit)
	l.count(b.sizing, 1)
	if b.sizing.fixedSize() > 0 && b.input == none {
		b.fixInput()
	}
}

// provenStreak is the length of a transfer, in bytes, that shows that its receiver keeps up: a send buffer holds half.
const provenStreak = 8 << 20

// release lets a fixed buffer grow, since a fast transfer takes a third more CPU time with it.
func (l *loopback) release(b *buffers) {
	if b.sizing.fixedSize() > 0 {
		l.remove(b)
		b.sizing, b.restoreTo, b.restored = exempt, provenStreak/2, 0
		b.socket.Control(unlockReceiveBuffer)
	}
}

func (l *loopback) remove(b *buffers) { l.count(b.sizing, -1) }

func (l *loopback) count(s sizing, change int64) {
	switch s {
	case autotuned:
		l.autotuned += change
	case fixedLarge:
		l.fixedLarge += change
	}
}

// next returns the sizing of a further socket.
func (l *loopback) next(limit int64) sizing {
	switch {
	case l.autotuned < limit/(32<<20):
		return autotuned
	case l.fixedLarge < limit/(8<<20):
		return fixedLarge
	}
	return fixedSmall
}
