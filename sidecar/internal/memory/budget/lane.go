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
	ticket    *Ticket
	startedAt int64
}

func (r runner) holdsPlace(now int64) bool {
	return r.ticket.downloading || now-r.startedAt < millis(paceInterval)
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

// add gives a place to a request. If none is free, the oldest holders lose theirs and run on outside the lane.
func (l *lane) add(t *Ticket, places int, now int64) {
	for range l.taken(now) + 1 - places {
		i := slices.IndexFunc(l.runners, func(r runner) bool { return r.holdsPlace(now) })
		l.runners = slices.Delete(l.runners, i, i+1)
	}
	l.runners, l.startedAt = append(l.runners, runner{ticket: t, startedAt: now}), now
}

// remove takes a request out of the lane, if it is there.
func (l *lane) remove(t *Ticket) {
	if i := slices.IndexFunc(l.runners, func(r runner) bool { return r.ticket == t }); i >= 0 {
		l.runners = slices.Delete(l.runners, i, i+1)
	}
}
