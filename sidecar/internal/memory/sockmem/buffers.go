package sockmem

import (
	"cmp"
	"iter"
	"slices"
	"time"
)

// buffers records what the Limiter has done to the buffers of one socket.
type buffers struct {
	socket         Socket
	flowControlled bool
	input, output  pressure // the bounds of these pressures are set
	dense          bool     // see receiveBuffer
	sizing         sizing
	sendBuffer     int // the size of a Unix socket's before its bound; 0 until then
	// After the pressure, the receive buffer grows to restoreTo. So far, it has got room for restored bytes.
	restoreTo, restored int
}

// receiveBuffer describes the input of a TCP socket.
type receiveBuffer struct {
	size, free int
	segment    int           // the largest that the peer may send
	roundTrip  time.Duration // the shortest so far
	// dense says that the smallest size is enough on loopback: the kernel hasDenseBuffers, and this one was
	// never enlarged, which would have let the sender enlarge its segments.
	dense bool
}

// fit sets or lifts the bounds of a socket that has just moved some bytes.
func (b *buffers) fit(p pressure, moved int) {
	b.fitOutput(p)
	switch {
	case b.flowControlled, p == none && b.sizing.fixedSize() == 0:
		b.restoreInput(moved)
	case p == b.input:
	case p == none:
		b.fixInput()
	default:
		b.boundInput(p, b.inspect(), false)
	}
}

// boundAll bounds sockets in the midst of their transfers.
//
// A sender may already have been offered the free part of a receive buffer. If that shrinks, the kernel drops
// packets until the receiver has caught up, and the sender waits ever longer to repeat them. So as many buffers
// as possible only stop growing: together they may take spare more bytes.
func boundAll(sockets iter.Seq[*buffers], p pressure, spare int64) {
	type inspected struct {
		*buffers
		now receiveBuffer
	}
	var inputs []inspected
	for b := range sockets {
		if b.fitOutput(p); !b.flowControlled {
			inputs = append(inputs, inspected{b, b.inspect()})
		}
	}
	slices.SortFunc(inputs, func(a, b inspected) int { return cmp.Compare(a.now.free, b.now.free) })
	for _, in := range inputs {
		enlarged := in.now.size > p.receiveBound(in.now)
		if enlarged {
			spare -= int64(in.now.free)
		}
		in.boundInput(p, in.now, enlarged && spare >= 0)
	}
}

func (b *buffers) fitOutput(p pressure) {
	if b.output == p {
		return
	}
	b.output = p
	b.socket.Control(func(fd int) {
		if !b.socket.IsUnix() {
			limitUnsent(fd, p.unsentBound())
			return
		}
		b.sendBuffer = cmp.Or(b.sendBuffer, sendBuffer(fd))
		resizeSendBuffer(fd, cmp.Or(p.unsentBound(), b.sendBuffer))
	})
}

// inspect returns the zero value unless the socket is one of TCP.
func (b *buffers) inspect() (r receiveBuffer) {
	b.socket.Control(func(fd int) { r = inspectReceiveBuffer(fd) })
	b.dense = b.dense && r.size <= initialReceive
	r.dense = b.dense
	return r
}

// boundInput fixes the size of the receive buffer. Data that the kernel has accepted stays in it.
func (b *buffers) boundInput(p pressure, now receiveBuffer, keepSize bool) {
	if b.input = p; now.size == 0 {
		return
	}
	b.socket.Control(func(fd int) {
		size := now.size
		if !keepSize || !lockReceiveBuffer(fd) {
			size = p.receiveBound(now)
			resizeReceiveBuffer(fd, size)
		}
		b.restoreTo, b.restored = max(b.restoreTo, now.size, 2*size), 0
	})
}

// fixInput gives the receive buffer its size on loopback. One that is larger already only stops growing.
func (b *buffers) fixInput() {
	b.input = none
	b.socket.Control(func(fd int) {
		if size := b.sizing.fixedSize(); inspectReceiveBuffer(fd).size < size || !lockReceiveBuffer(fd) {
			resizeReceiveBuffer(fd, size)
		}
	})
}

// restoreInput reverts boundInput.
//
// The kernel enlarges a receive buffer only when the socket exceeds its highest speed so far. That needs a buffer
// above all earlier ones, which restoreInput provides. It does so in step with the transfer: if many slow ones got
// megabytes at once, their senders would fill those before the next check.
func (b *buffers) restoreInput(moved int) {
	if b.input != none {
		b.input = none
		b.socket.Control(unlockReceiveBuffer)
	}
	if b.restored < b.restoreTo {
		b.restored += moved
		b.socket.Control(func(fd int) {
			if growReceiveBuffer(fd, b.restored) >= b.restoreTo {
				b.restoreTo = 0
			}
		})
	}
}
