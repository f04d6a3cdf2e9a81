package sockmem

import "fmt"

// pressure says how much of the container's memory the sockets take.
type pressure uint8

const (
	none     pressure = iota // the kernel chooses the size of each buffer
	high                     // buffers are bounded, but a distant sender gets more than a near one
	critical                 // all buffers have the smallest size
)

// next returns the pressure when sockets take used bytes of a memory limit. Each state ends well below its
// beginning, because the bounds themselves lower the usage. A sixth of 64 MiB is more than one paused transfer holds.
func (p pressure) next(used, limit int64) pressure {
	switch {
	case spare(used, limit) < 0:
		return critical
	case used > limit/4:
		return max(p, high)
	case used >= limit/6:
		return min(p, high)
	}
	return none
}

// spare returns how many more bytes sockets may take before the pressure is critical.
func spare(used, limit int64) int64 { return limit/8*3 - used }

// checkAfter returns how many bytes may pass through sockets before their usage is read again. That is only
// half of the room below the first bound, since receive buffers also fill without the sidecar's help.
func checkAfter(used, limit int64) int64 { return max((limit/4-used)/2, limit/64) }

// The sizes of bounded buffers, in bytes.
const (
	mostUnsent      = 32 << 10
	smallestReceive = 72 << 10
	initialReceive  = 128 << 10 // the default of net.ipv4.tcp_rmem
	largestReceive  = 416 << 10 // what the default of net.core.rmem_max allows
)

// unsentBound returns how much output may wait that is not in flight yet; 0 if there is no bound.
func (p pressure) unsentBound() int {
	if p == none {
		return 0
	}
	return mostUnsent
}

// receiveBound returns the size of a bounded receive buffer. A sender can fill it only once in a round trip.
// It stalls unless the window has room for a segment, which has up to 64 KiB on loopback.
func (p pressure) receiveBound(r receiveBuffer) int {
	switch {
	case p == critical && r.dense:
		return smallestReceive
	case p == critical:
		return max(smallestReceive, 2*r.segment)
	}
	return int(min(initialReceive+initialReceive/2*r.roundTrip.Milliseconds(), largestReceive))
}

// hasDenseBuffers reports whether a release of Linux offers nearly all of a receive buffer as its window. Before
// 6.6, that is half.
func hasDenseBuffers(release string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(release, "%d.%d", &major, &minor)
	return major > 6 || major == 6 && minor >= 6
}
