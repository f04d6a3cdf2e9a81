package stream

import (
	"cmp"
	"slices"
	"time"
)

// leastFreed is the number of bytes that the end of a slow client frees besides its backlog: its sockets and their bookkeeping.
const leastFreed = 16 << 10

// ResetSlowest resets connections whose data waits in the kernel, until that frees about this many bytes, and returns
// their number. It begins with those that have held the most for the longest time, and leaves the last ones, which
// together take up to spared bytes. It considers only connections whose handler matches; which must not block.
//
// The kernel frees their buffers at once. To its owner, such a connection looks as if the peer had reset it; see WasReset.
func (l *Loop) ResetSlowest(bytes, spared int64, which func(Handler) bool) (n int) {
	type slow struct {
		conn         *Conn
		size, weight int64
	}
	var all []slow
	var total int64
	l.mu.Lock() // no descriptor is closed meanwhile
	defer l.mu.Unlock()
	for _, c := range l.conns {
		if !which(c.handler) {
			continue
		}
		if backlog, stalled := c.backlog(); backlog > 0 && !c.WasReset() {
			size := backlog + leastFreed
			all, total = append(all, slow{c, size, backlog * int64(stalled/time.Millisecond+1)}), total+size
		}
	}
	slices.SortFunc(all, func(a, b slow) int { return cmp.Compare(b.weight, a.weight) })
	for bytes = min(bytes, total-spared); bytes > 0; n++ {
		all[n].conn.wasReset.Store(true)
		all[n].conn.disconnect()
		bytes -= all[n].size
	}
	return n
}

// WasReset reports whether ResetSlowest has ended the connection.
func (c *Conn) WasReset() bool { return c.wasReset.Load() }
