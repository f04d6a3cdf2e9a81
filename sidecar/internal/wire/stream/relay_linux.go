//go:build !portable

package stream

import "golang.org/x/sys/unix"

// relaysPerBatch limits the events of one batch whose input the poller relays itself. Tasks get the
// others, so that a busy sidecar can use further processors.
const relaysPerBatch = 64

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
	n, err := t.tryRaw(storage{memory: buffer})
	if n == 0 {
		t.readErr = err
		return false
	}
	rest := buffer[:n]
	if n < len(buffer) { // else it is the beginning of a long transfer
		n, err = to.writeRawNow(rest)
		r.Relayed(n, err)
		rest = rest[n:]
	}
	if len(rest) == 0 {
		return t.idle() // with its old deadline, at which the handler computes the next one
	}
	t.readBy.Store(0)
	t.grow(len(rest))
	t.w = copy(t.buf.B, rest)
	return false
}
