//go:build !portable

package stream

import "golang.org/x/sys/unix"

const (
	// relaysPerBatch limits the events of one batch whose input the poller relays itself. Tasks get the others, so
	// that a busy sidecar can use further processors, unless a task for each would take too much memory.
	relaysPerBatch = 64

	// longestMessage is the input of one connection that the poller relays, in bytes. More is the beginning of a long
	// transfer. It is all that a receive buffer of the initial size holds.
	longestMessage = 128 << 10
)

// passOrRelay is pass, but starts no task for input that the poller can relay.
func (p *poller) passOrRelay(e *unix.EpollEvent) {
	idle := p.deliver(e)
	if idle == nil || idle.multiplexed && idle.transport.(*polled).relay(p.relayed[:]) {
		return
	}
	p.loop.admit(idle)
}

// relay writes the input of an idle connection, which the caller owns, to the target of its Relay. It
// reports whether that was all there was to do, and the connection is idle again. Otherwise a task
// has to continue with what is left.
func (t *polled) relay(buffer []byte) bool {
	r, isRelay := t.handler.(Relay)
	if !isRelay || t.secure != nil || t.buf != nil || t.readErr != nil {
		return false
	}
	target := r.Target()
	if target == nil || target.halted() {
		return false
	}
	to, isPolled := target.transport.(*polled)
	if !isPolled || to.secure != nil {
		return false
	}
	t.loop.governor.NoteWork()
	for total := 0; ; {
		n, err := t.tryRaw(storage{memory: buffer})
		if n == 0 {
			t.readErr = err
			return total > 0 && err == nil && t.idle()
		}
		rest := buffer[:n]
		if total += n; total <= longestMessage {
			written, err := to.writeRawNow(rest)
			r.Relayed(written, err)
			rest = rest[written:]
		}
		switch {
		case len(rest) > 0:
			t.readBy.Store(0)
			t.grow(len(rest))
			t.w = copy(t.buf.B, rest)
			return false
		case n < len(buffer):
			return t.idle() // with its old deadline, at which the handler computes the next one
		}
	}
}
