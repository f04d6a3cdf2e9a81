package stream

// These are parts of the memory limit, as divisors.
const (
	// reserveShare lies above the limit, and serves the parties that hold little.
	reserveShare = 8
	// overdraftShare lies above the reserve. Beyond it, no request is routed.
	overdraftShare = 4
	// waitingShare limits what the requests that wait for a Party may take besides the limit. Those that
	// wait for a Pacer may take as much again.
	waitingShare = 2
	// plentyShare is the part of what idle connections leave that requests may take before any is paced.
	plentyShare = 4
	// slowClientShare is the part of the free memory that the downloads of one slow client may take.
	slowClientShare = 64
)

// usualCost estimates the memory of a running request with its buffers, in bytes.
const usualCost = requestCost + SmallBuffer + BodyBuffer

// minMembers requests may run in a party however short memory is.
const minMembers = 4

// usage is a snapshot of the memory that requests take. Its methods are the rules for sharing that
// memory, as pure functions.
type usage struct {
	limit     int64 // limit is in bytes, and 0 if there is none.
	used      int64 // used counts the bytes of running handlers, lent buffers and reservations.
	idle      int64 // idle is the part of used that connections have reserved for their lifetime.
	queued    int64 // queued is the part of used that holds the input of requests in the common queue.
	active    int64 // active counts the running handlers.
	members   int64 // members counts those whose request has joined a party.
	readAhead int64 // A download may hold this many bytes besides usualCost.
}

func (a *admission) usage() usage {
	if a.loop.ended.Load() {
		return usage{} // nothing may wait for a loop that has stopped
	}
	return usage{
		limit: a.bytes.Load(), used: a.used(), idle: a.idle.Load(), queued: a.queuedInput.Load(),
		active: a.active.Load(), members: a.parties.members.Load(), readAhead: a.pacers.readAhead.Load(),
	}
}

// withoutCaller returns the usage without the running handler that asks.
func (u usage) withoutCaller() usage {
	u.used -= requestCost
	u.active--
	return u
}

// free returns what requests have left of the limit and its reserve. Connections do not count, since those that
// arrive after the limit is reached would use up the reserve. Nor does the common queue, which would block itself.
func (u usage) free() int64 { return u.limit + u.limit/reserveShare - (u.used - u.idle - u.queued) }

// reservable returns what a running request may still reserve. A burst fills the reserve with requests that are
// only being routed, and that wait without that memory a moment later, so up to a reserve of them does not count.
func (u usage) reservable() int64 {
	return u.free() + min(max(u.active-u.members, 0)*requestCost, u.limit/reserveShare)
}

// maxIdle returns the memory that connections may reserve.
func (u usage) maxIdle() int64 { return max(u.limit/2, minIdleBytes) }

// admitsUnrouted reports whether a request may start whose party is not known yet. It may use the reserve,
// as long as there is room for it to wait afterwards. waiting is the size of the requests that wait for a party.
func (u usage) admitsUnrouted(waiting int64) bool {
	if u.limit == 0 || u.active < minActive {
		return true
	}
	// Requests can grow after their start, until they fill the reserve too. A few are still routed then.
	few := u.active-u.members < minActive && u.free() > -u.limit/overdraftShare
	return (u.free() > 0 || few) && u.hasRoomToWait(waiting)
}

// admitsToParty reports whether a party that runs so many requests may start another one. In the
// reserve, it must hold less than is free, so it always leaves something for the next party.
func (u usage) admitsToParty(running int64) bool {
	if u.limit == 0 || u.used < u.limit || u.active < minActive {
		return true
	}
	return running < minMembers || running*usualCost < u.free()
}

// isPlentiful reports whether memory would be plentiful even after so many more downloads had started.
func (u usage) isPlentiful(requests int) bool {
	return u.limit == 0 || u.used-u.idle+int64(requests)*(usualCost+u.readAhead) < (u.limit-u.idle)/plentyShare
}

// downloads returns how many downloads a slow client may run at a time, unless memory is plentiful.
func (u usage) downloads() int {
	return int(max(1, (u.limit-u.used)/slowClientShare/(usualCost+u.readAhead)))
}

// hasRoomToWait reports whether another request may wait beside those that take so many bytes.
func (u usage) hasRoomToWait(waiting int64) bool {
	return u.limit == 0 || waiting < u.limit/waitingShare
}

// isCrowded reports whether waiting requests of this size have nearly used up their room.
func (u usage) isCrowded(waiting int64) bool { return !u.hasRoomToWait(waiting + waiting/8) }

// refusesEarly reports whether a request of a stalled party is refused before its time is up, because other parties
// will soon lack the room to wait, the memory for a connection, or the reserve. waiting is the size of all that wait.
func (u usage) refusesEarly(w *Waiter, waiting int64) bool {
	if u.limit == 0 || !w.Refusable {
		return false
	}
	return u.isCrowded(waiting) || u.idle+u.idle/8 >= u.maxIdle() || w.Grows && u.reserveIsLow()
}

func (u usage) reserveIsLow() bool { return u.limit != 0 && u.free() <= u.limit/reserveShare/2 }

// ReserveIsLow reports whether other requests than the caller's take the whole memory limit, and half of its
// reserve. Optional waits should then be left out.
func (l *Loop) ReserveIsLow() bool { return l.admission.usage().withoutCaller().reserveIsLow() }

// MemoryIsShort reports whether requests take over half of the memory that idle connections leave them.
// Transfers should then use small buffers.
func (l *Loop) MemoryIsShort() bool {
	a := &l.admission
	limit := a.bytes.Load()
	return limit != 0 && 2*a.used() > limit+a.idle.Load()
}
