package budget

import (
	"slices"
	"sync"
	"time"
)

// subrequestWait limits the wait for room. A cluster that answers no subrequest for as long counts as hung.
const subrequestWait = time.Second

// SubrequestShare is a share in which subrequests wait briefly for room, in the order of their arrival: one page
// can cause more of them at once than fit. Those to a quiet cluster may use an excess above the share instead, so
// that a slow service does not hold up a healthy one. That takes no room from the queue. Any goroutine may use it.
type SubrequestShare struct {
	share Share

	mu       sync.Mutex
	queue    []*waitingSubrequest
	clusters map[string]progress // Only clusters with outstanding subrequests have an entry.
	excess   int64               // So many of the taken bytes lie above the share.
	// overloaded has the clusters for which the queue has proved too long, until they are idle or half of the share is
	// free. Under steady overload, a queue would delay every subrequest and serve no more of them.
	overloaded map[string]bool
}

// A Reservation is the room of one subrequest.
type Reservation struct {
	cluster  string
	bytes    int64
	inExcess bool
}

type waitingSubrequest struct {
	Reservation
	granted chan struct{}
}

// progress describes the subrequests to one cluster.
type progress struct {
	held        int64 // The outstanding ones have reserved these bytes.
	silentSince int64 // The last one was answered then, or the first one began.
}

// Size returns the bytes that the share has in total; 0 if there is no limit.
func (s *SubrequestShare) Size() int64 { return s.share.Size() }

// Reserve takes bytes for a subrequest to a cluster, until Release. It blocks for up to subrequestWait, and
// reports false if there is no room.
func (s *SubrequestShare) Reserve(cluster string, bytes int64) (Reservation, bool) {
	r := Reservation{cluster: cluster, bytes: bytes}
	w, reserved := s.reserveOrEnqueue(&r)
	if w == nil {
		return r, reserved
	}
	select {
	case <-w.granted:
		reserved = true
	case <-time.After(subrequestWait):
		reserved = !s.leaveQueue(w)
	}
	return w.Reservation, reserved
}

// reserveOrEnqueue returns nil unless the subrequest has to wait.
func (s *SubrequestShare) reserveOrEnqueue(r *Reservation) (w *waitingSubrequest, reserved bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admit() // nothing announces that other requests have returned memory
	if len(s.queue) == 0 && s.takeShare(r) || s.takeExcess(r) {
		return nil, true
	}
	b := s.share.budget
	u := b.usage()
	if len(s.queue) > 0 && u.isUsedUp() {
		s.overloaded[r.cluster] = true
	}
	if s.overloaded[r.cluster] || r.bytes > s.Size() || !u.letsSubrequestWait(r.cluster, s.clusters, b.alarm.Now()) {
		return nil, false
	}
	w = &waitingSubrequest{Reservation: *r, granted: make(chan struct{})}
	s.queue = append(s.queue, w)
	return w, false
}

// letsSubrequestWait reports whether a subrequest to a cluster waits for room. Its request keeps its memory
// meanwhile, so there must be some left, and a response must be likely: neither may this cluster hang, nor all of
// those that hold the room.
func (u usage) letsSubrequestWait(cluster string, clusters map[string]progress, now int64) bool {
	if u.isUsedUp() || clusters[cluster].hangs(now) {
		return false
	}
	for _, holder := range clusters {
		if !holder.hangs(now) {
			return true
		}
	}
	return false
}

// isUsedUp reports whether requests take the whole limit, without counting their connections.
func (u usage) isUsedUp() bool { return u.used-u.idle >= u.limit }

func (p progress) hangs(now int64) bool {
	return p.held > 0 && now-p.silentSince >= millis(subrequestWait)
}

// leaveQueue reports false if w has got its room meanwhile.
func (s *SubrequestShare) leaveQueue(w *waitingSubrequest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.queue, w)
	if i < 0 {
		return false
	}
	s.queue, s.overloaded[w.cluster] = slices.Delete(s.queue, i, i+1), true
	s.admit()
	return true
}

// Release gives back what Reserve took. answered says whether a backend has responded.
func (s *SubrequestShare) Release(r Reservation, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.share.Release(r.bytes)
	if r.inExcess {
		s.excess -= r.bytes
	}
	p := s.clusters[r.cluster]
	if answered {
		p.silentSince = s.share.budget.alarm.Now()
	}
	if p.held -= r.bytes; p.held > 0 {
		s.clusters[r.cluster] = p
	} else {
		delete(s.clusters, r.cluster)
		delete(s.overloaded, r.cluster)
	}
	s.admit()
	if s.share.Taken() <= s.Size()/2 {
		clear(s.overloaded)
	}
}

// admit gives room to the subrequests whose turn has come, and to those of quiet clusters. The caller holds mu.
func (s *SubrequestShare) admit() {
	for len(s.queue) > 0 && s.takeShare(&s.queue[0].Reservation) {
		close(s.queue[0].granted)
		s.queue = slices.Delete(s.queue, 0, 1)
	}
	var blocked string // saves lookups, since most of a long queue is for one cluster
	s.queue = slices.DeleteFunc(s.queue, func(w *waitingSubrequest) bool {
		if w.cluster == blocked || !s.takeExcess(&w.Reservation) {
			blocked = w.cluster
			return false
		}
		close(w.granted)
		return true
	})
}

// takeShare reports whether r has got room within the share. The caller holds mu.
func (s *SubrequestShare) takeShare(r *Reservation) bool {
	size := s.Size()
	if size > 0 {
		size += s.excess
	}
	return s.take(r, size)
}

// takeExcess reports whether r has got room above the share. Its cluster must be quiet, and not hang. The caller
// holds mu.
func (s *SubrequestShare) takeExcess(r *Reservation) bool {
	size, p := s.Size(), s.clusters[r.cluster]
	most := size / quietExcessDivisor
	if s.excess+r.bytes > most || p.held >= size/quietDivisor || p.hangs(s.share.budget.alarm.Now()) || !s.take(r, size+most) {
		return false
	}
	s.excess, r.inExcess = s.excess+r.bytes, true
	return true
}

// take reports whether r fits into size, and then counts it as outstanding. The caller holds mu.
func (s *SubrequestShare) take(r *Reservation, size int64) bool {
	if !s.share.ReserveWithin(r.bytes, size) {
		return false
	}
	p := s.clusters[r.cluster]
	if p.held == 0 {
		p.silentSince = s.share.budget.alarm.Now()
	}
	p.held += r.bytes
	s.clusters[r.cluster] = p
	return true
}
