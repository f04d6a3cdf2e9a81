package health

import (
	"cmp"
	"slices"
	"time"
)

// outages tells how many shared endpoints began to fail at about the same time.
type outages struct {
	sites   map[Endpoint]*site
	failing timeline
	agreed  timeline // those of them that a peer says to be down
}

// site is a shared endpoint with the targets that check it. One server may be in several
// clusters.
type site struct {
	endpoint Endpoint
	watches  []*watch
	failing  time.Time // start of the current failures in a row; zero if none
	agreed   time.Time // the same while a peer says that it is down; else zero
}

// add adds a target, which must be shared and have checks.
func (o *outages) add(w *watch, claims peerClaims) {
	p := w.target.Subject.Endpoint
	if o.sites[p] == nil {
		o.sites[p] = &site{endpoint: p}
	}
	w.site = o.sites[p]
	w.site.watches = append(w.site.watches, w)
	o.update(w, claims)
}

// remove removes a target that was added.
func (o *outages) remove(w *watch, claims peerClaims) {
	s := w.site
	s.watches = slices.DeleteFunc(s.watches, func(other *watch) bool { return other == w })
	o.update(w, claims)
	w.site = nil
	if len(s.watches) == 0 {
		delete(o.sites, s.endpoint)
	}
}

// update applies a change of w.failures.since, or of the claims about its endpoint.
func (o *outages) update(w *watch, claims peerClaims) {
	s := w.site
	if s == nil {
		return
	}
	var since, agreed time.Time
	for _, w := range s.watches {
		if !w.failures.since.IsZero() && (since.IsZero() || w.failures.since.Before(since)) {
			since = w.failures.since
		}
	}
	if !since.IsZero() && claims.anyDown(s.endpoint) {
		agreed = since
	}
	o.failing.move(s.failing, since)
	o.agreed.move(s.agreed, agreed)
	s.failing, s.agreed = since, agreed
}

// timeline holds the sorted times at which endpoints began to fail.
type timeline []time.Time

// move replaces one time by another; zero stands for none.
func (l *timeline) move(old, to time.Time) {
	if old.Equal(to) {
		return
	}
	if !old.IsZero() {
		i := l.from(old)
		*l = slices.Delete(*l, i, i+1)
	}
	if !to.IsZero() {
		*l = slices.Insert(*l, l.from(to.Add(1)), to)
	}
}

// from returns the index of the first time that is not before at.
func (l *timeline) from(at time.Time) int {
	i, _ := slices.BinarySearchFunc(*l, at, func(t, at time.Time) int { return cmp.Or(t.Compare(at), 1) })
	return i
}

// around returns the number of endpoints that began to fail at about that time.
func (l *timeline) around(at time.Time) int {
	return l.from(at.Add(massFailureWindow+1)) - l.from(at.Add(-massFailureWindow))
}
