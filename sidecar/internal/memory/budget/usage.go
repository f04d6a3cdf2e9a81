package budget

import "math"

const (
	// requestCost estimates the memory, in bytes, that one running handler takes besides lent
	// buffers: its stack, the handler's own data and the upstream connection.
	requestCost = 24 << 10
	// UsualBuffers is the size of the two buffers that a request usually holds, for a head and for a body.
	UsualBuffers = (4 + 16) << 10
	// UsualCost estimates the memory of a running request with its buffers, in bytes.
	UsualCost = requestCost + UsualBuffers
)

// These apply however small the memory limit is.
const (
	minActive    = 16      // So many handlers may run at the same time.
	minMembers   = 4       // So many requests may run in each bulkhead.
	minIdleBytes = 1 << 20 // ReserveIdle may take so many bytes.
)

// usage is a snapshot of the memory that requests take. Its methods are the rules for sharing that
// memory, as pure functions.
type usage struct {
	limit     int64 // limit is in bytes, and 0 if there is none.
	used      int64 // used counts the bytes of running handlers, lent buffers and reservations.
	idle      int64 // idle is the part of used that connections have reserved for their lifetime.
	queued    int64 // queued is the part of used that holds the input of requests in the common queue.
	active    int64 // active counts the running handlers.
	maxActive int64 // The container has room for so many of them; 0 if that is not known.
	members   int64 // members counts those whose request has joined a bulkhead.
	resting   int64 // resting counts the running handlers that wait without buffers.
	readAhead int64 // A download may hold this many bytes besides UsualCost.
}

func (b *Budget) usage() usage {
	if b.stopped.Load() {
		return usage{} // nothing may wait for a loop that has stopped
	}
	return usage{
		limit: b.limit.Load(), maxActive: b.growth.maxActive.Load(), used: b.used(), idle: b.idle.Load(), queued: b.queue.input.Load(),
		active: b.active.Load(), members: b.bulkheads.members.Load(), resting: b.resting.Load(),
		readAhead: b.pacers.readAhead.each.Load(),
	}
}

// used returns the bytes of running handlers, lent buffers and reservations.
func (b *Budget) used() int64 { return b.active.Load()*requestCost + b.lent.Load() }

// withoutCaller returns the usage without the running handler that asks.
func (u usage) withoutCaller() usage {
	u.used -= requestCost
	u.active--
	return u
}

// free returns what requests have left of the limit and its reserve. Connections do not count, since those that
// arrive after the limit is reached would use up the reserve. Nor does the common queue, which would block itself.
func (u usage) free() int64 { return u.limit + u.limit/reserveDivisor - (u.used - u.idle - u.queued) }

// reservable returns what a running request may still reserve. A burst fills the reserve with requests that are
// only being routed, and that wait without that memory a moment later, so up to a reserve of them does not count.
func (u usage) reservable() int64 {
	return u.free() + min(max(u.active-u.members, 0)*requestCost, u.limit/reserveDivisor)
}

// maxIdle returns the memory that connections may reserve.
func (u usage) maxIdle() int64 { return max(u.limit/idleDivisor, minIdleBytes) }

// admitsUnrouted reports whether a request may start whose bulkhead is not known yet. It may use the reserve,
// as long as there is room for it to wait afterwards. waiting is the size of the requests that wait for a bulkhead.
func (u usage) admitsUnrouted(waiting int64) bool {
	if u.limit == 0 || u.active < minActive {
		return true
	}
	// Requests can grow after their start, until they fill the reserve too. A few are still routed then.
	few := u.active-u.members < minActive && u.free() > -u.limit/overdraftDivisor
	return (u.free() > 0 && u.mayGrow() || few) && u.hasRoomToWait(waiting)
}

// admitsToBulkhead reports whether a bulkhead that runs so many requests may start another one. In the
// reserve, it must hold less than is free, so it always leaves something for the next bulkhead.
func (u usage) admitsToBulkhead(running int64) bool {
	if u.limit == 0 || u.used < u.limit && u.mayGrow() || u.active < minActive {
		return true
	}
	return running < minMembers || running*UsualCost < u.free() && u.mayGrow()
}

// demand returns what all requests will take, for a pacer that runs so many of them. expected is the read-ahead
// that has not arrived yet. Each request counts once. What is lent lags behind a burst, and an estimate misses
// what is unusual, so the larger of the two applies. The buffers of a resting handler count only while they are lent.
func (u usage) demand(running int, expected int64) int64 {
	measured := u.used - u.idle + expected
	estimated := u.active*UsualCost - u.resting*UsualBuffers + max(expected, int64(running)*u.readAhead)
	return max(measured, estimated)
}

// isPlentiful reports whether a demand is at most half of what idle connections leave.
func (u usage) isPlentiful(demand int64) bool {
	return u.limit == 0 || demand <= (u.limit-u.idle)/plentyDivisor
}

// fitsAll reports whether a demand and so many more downloads would leave a margin of what idle connections leave.
func (u usage) fitsAll(demand, downloads int64) bool {
	room := u.limit - u.idle
	return demand+downloads*(UsualCost+u.readAhead) <= room-room/marginDivisor
}

// downloads returns how many downloads a slow client may run at a time, unless memory is plentiful.
func (u usage) downloads() int {
	return int(max(1, (u.limit-u.used)/slowClientDivisor/(UsualCost+u.readAhead)))
}

// hasRoomToWait reports whether another request may wait beside those that take so many bytes.
func (u usage) hasRoomToWait(waiting int64) bool {
	return u.limit == 0 || waiting < u.limit/waitingDivisor
}

// isCrowded reports whether waiting requests of this size have nearly used up their room.
func (u usage) isCrowded(waiting int64) bool {
	return !u.hasRoomToWait(waiting + waiting/marginDivisor)
}

// refusesEarly reports whether a request of a stalled bulkhead is refused before its time is up, because other bulkheads
// will soon lack the room to wait, the memory for a connection, or the reserve. waiting is the size of all that wait.
func (u usage) refusesEarly(w *Waiter, waiting int64) bool {
	if u.limit == 0 || !w.Refusable {
		return false
	}
	return u.isCrowded(waiting) || u.idle+u.idle/marginDivisor >= u.maxIdle() || w.Grows && u.reserveIsLow()
}

func (u usage) reserveIsLow() bool {
	return u.limit != 0 && u.free() <= u.limit/reserveDivisor/lowReserveDivisor
}

// ReserveIsLow reports whether other requests than the caller's take the whole memory limit, and half of its
// reserve. Optional waits should then be left out.
func (b *Budget) ReserveIsLow() bool { return b.usage().withoutCaller().reserveIsLow() }

// IsShort reports whether requests take over half of the memory that idle connections leave them.
// Transfers should then use small buffers. That also holds while the container is full.
func (b *Budget) IsShort() bool { return b.isShortWith(0) }

// isShortWith is IsShort as if so many more bytes were taken.
func (b *Budget) isShortWith(bytes int64) bool {
	limit, idle := b.limit.Load(), b.idle.Load()
	return limit != 0 && (b.used()+bytes-idle > (limit-idle)/plentyDivisor || b.containerRoom() < bytes)
}

// Fits reports whether this many more bytes stay within the limit.
func (b *Budget) Fits(bytes int64) bool { return bytes <= b.room() }

func (b *Budget) room() int64 {
	limit := b.limit.Load()
	if limit == 0 {
		return math.MaxInt64
	}
	return min(limit-b.used(), b.containerRoom())
}

// IsInBurst reports whether requests have used up the limit and its reserve, although a window of this size for
// each of them would not overcommit it. That also bounds what their sockets hold while they are not read.
func (b *Budget) IsInBurst(window int64) bool {
	u := b.usage()
	if u.limit == 0 || u.used-u.idle < u.limit+u.limit/reserveDivisor {
		return false
	}
	return (u.active+int64(b.Waiting()))*window <= u.limit+u.limit/overcommitDivisor
}

// Overcommitted reports whether requests take so much more than the memory limit that work has
// to be refused, not only queued.
func (b *Budget) Overcommitted() bool {
	u := b.usage()
	return u.limit != 0 && u.used-u.idle > u.limit+u.limit/overcommitDivisor
}
