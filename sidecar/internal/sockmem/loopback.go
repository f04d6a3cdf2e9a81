package sockmem

// burst counts the sockets on loopback that are beginning their first long transfer.
//
// Segments are so large there that the kernel enlarges a receive buffer to megabytes after the first 100 kB. The
// sender fills it in a millisecond, without any help from the sidecar. A few dozen would exceed the memory limit
// between two checks, so those beyond largestBurst keep their size for a while. If their receivers are slow, the
// send buffers have raised the pressure by then.
type burst struct{ size int64 }

const (
	largeSegment = 16 << 10  // only loopback has such segments
	beginning    = 512 << 10 // a socket belongs to the burst for this many bytes
)

// join adds a socket that receives much data, unless it has joined before.
func (u *burst) join(b *buffers, limit int64) {
	if b.hasBegun {
		return
	}
	b.hasBegun = true
	now := b.inspect()
	if now.segment < largeSegment || b.flowControlled {
		return
	}
	b.beginning = beginning
	if u.size++; u.size > largestBurst(limit) {
		b.boundInput(high, now, true)
	}
}

// advance notes that a socket has moved n bytes, and removes it after its beginning.
func (u *burst) advance(b *buffers, n int) {
	if b.beginning == 0 {
		return
	}
	if b.beginning = max(b.beginning-n, 0); b.beginning == 0 {
		u.size--
	}
}

func (u *burst) leave(b *buffers) { u.advance(b, beginning) }
