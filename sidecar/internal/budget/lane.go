package budget

import "slices"

// lane has a few places for the running requests of a Pacer. A request holds a place while it is new, and
// while it downloads. In between it only waits for its backend, as a long poll does, and leaves the link to others.
//
// All times are on the budget's clock.
type lane struct {
	runners   []runner // The oldest request comes first.
	startedAt int64    // A request last started in the lane at this time.
}

// runner is a request in a lane.
type runner struct {
	conn        Conn
	startedAt   int64
	downloading bool
}

func (r runner) holdsPlace(now int64) bool {
	return r.downloading || now-r.startedAt < millis(paceInterval)
}

// taken returns the number of places that are held.
func (l *lane) taken(now int64) (places int) {
	for _, r := range l.runners {
		if r.holdsPlace(now) {
			places++
		}
	}
	return places
}

// hasRoom reports whether a request may start in a lane with so many places. After maxWait without a start
// one always may, because a download may never end.
func (l *lane) hasRoom(places int, now, maxWait int64) bool {
	return l.taken(now) < places || now-l.startedAt >= maxWait
}

// add gives a place to the request on c. If none is free, the oldest holders lose theirs and run on outside the lane.
func (l *lane) add(c Conn, places int, now int64) {
	for range l.taken(now) + 1 - places {
		i := slices.IndexFunc(l.runners, func(r runner) bool { return r.holdsPlace(now) })
		l.runners = slices.Delete(l.runners, i, i+1)
	}
	l.runners, l.startedAt = append(l.runners, runner{conn: c, startedAt: now}), now
}

// index returns the position of the request on c, or -1 if it is not in the lane.
func (l *lane) index(c Conn) int {
	return slices.IndexFunc(l.runners, func(r runner) bool { return r.conn == c })
}
