package cluster

import (
	"context"
	"time"
)

const (
	// OutageWait is the longest time that a request without a backend waits for a lookup or a check.
	OutageWait = 250 * time.Millisecond

	// minOutageInterval is the shortest time between the lookups of two outages, in case DNS keeps
	// naming new addresses that do not work either.
	minOutageInterval = 100 * time.Millisecond
)

// outage is a time in which requests can connect to none of the known addresses. The only pod behind
// a name may have been replaced, so they share one lookup, whatever minLookupInterval says. If that
// does not help, later ones fail at once.
type outage struct {
	began    time.Time // a lookup that began earlier does not count
	lookupAt time.Time
	waiting  context.Context // done when the lookups have ended, or after OutageWait
	answer   context.CancelFunc

	lastRequest time.Time
	over        bool
}

// LookUpForOutage reports that a request has no address left to connect to. It returns a channel that
// is closed after all names were looked up again and OnMembers was called, or OutageWait after the
// first such request. It returns nil from then on until the outage is over, and if there are no names.
//
// An outage begins only if stranded confirms that the request still has no backend: one that comes
// late must not use up the lookup of the next outage. stranded must not block.
func (r *Resolver) LookUpForOutage(stranded func() bool) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.hasNames {
		return nil
	}
	now := time.Now()
	if r.outage == nil || r.outage.over || r.hasPassed(r.outage, now) {
		if !stranded() {
			return nil
		}
		r.outage = newOutage(r.outage, now)
		r.wakeUp()
	}
	if r.outage.lastRequest = now; r.outage.waiting.Err() != nil {
		return nil
	}
	return r.outage.waiting.Done()
}

// hasPassed reports whether requests have stopped failing while a backend is usable. An outage that was
// too short to take a backend out has no event that ends it.
func (r *Resolver) hasPassed(o *outage, now time.Time) bool {
	return now.Sub(o.lastRequest) > minLookupInterval && r.usable()
}

// newOutage returns the outage after last, which may be nil.
func newOutage(last *outage, now time.Time) *outage {
	o := &outage{began: now, lookupAt: now}
	switch {
	case last == nil:
	case last.lookupAt.After(now):
		o.lookupAt = last.lookupAt
	case now.Sub(last.lookupAt) < minOutageInterval:
		o.lookupAt = last.lookupAt.Add(minOutageInterval)
	}
	o.waiting, o.answer = context.WithTimeout(context.Background(), OutageWait)
	return o
}

// EndOutage reports that the cluster has got a backend that works again, or is new.
func (r *Resolver) EndOutage() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outage != nil {
		r.outage.over = true
	}
}

// serveOutage plans the lookups that requests wait for, and answers them after the last one.
func (r *Resolver) serveOutage() {
	r.mu.Lock()
	o := r.outage
	if o != nil && r.hasPassed(o, time.Now()) { // the next request may come when no backend is usable again
		o.over = true
	}
	r.mu.Unlock()
	if o == nil || o.waiting.Err() != nil {
		return
	}
	answered := true
	for _, rec := range r.records {
		outdated := rec.lastLookup.Before(o.began)
		if outdated {
			rec.due = earlier(rec.due, o.lookupAt)
		}
		answered = answered && !outdated && !rec.lookingUp
	}
	if answered {
		o.answer()
	}
}
