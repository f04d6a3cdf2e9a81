package sockmem

// loopback counts the sockets on loopback whose receive buffers the kernel may enlarge.
//
// Segments are so large there that such a buffer has megabytes after the first 100 kB, and keeps them in a pool.
// The sender fills it in a millisecond, without any help from the sidecar, so a dozen could exceed the memory limit
// between two checks. Those beyond mostAutotuned therefore get a fixed size, which is enough for so short a way.
type loopback struct{ autotuned int64 }

// largeSegment is a size in bytes that only the segments of loopback reach.
const largeSegment = 16 << 10

// sizing says how a receive buffer gets its size without pressure.
type sizing uint8

const (
	undecided sizing = iota // the socket has not received much at once
	exempt                  // it is not on loopback, or has flow control
	autotuned
	fixed
)

// add decides about a socket that receives much data, unless that has happened before.
func (l *loopback) add(b *buffers, limit int64) {
	switch {
	case b.sizing != undecided:
	case b.flowControlled || b.inspect().segment < largeSegment:
		b.sizing = exempt
	case l.autotuned < mostAutotuned(limit):
		b.sizing = autotuned
		l.autotuned++
	default:
		b.sizing = fixed
		if b.input == none {
			b.fixInput()
		}
	}
}

func (l *loopback) remove(b *buffers) {
	if b.sizing == autotuned {
		l.autotuned--
	}
}
