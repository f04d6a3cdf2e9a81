package budget

import (
	"slices"
	"sync"
	"time"
)

// subrequestWait limits the wait for room. A cluster that answers no subrequest for as long counts as hung.
const subrequestWait = time.Second

// SubrequestShare is a share in which subrequests wait briefly for room, in the order of their arrival: one page
// can cause more of them at once than fit. Those to a quiet cluster pass the queue and may exceed the share, so
// that a slow service does not hold up a healthy one. Any goroutine may use it.
type SubrequestShare struct {
	share Share

	mu       sync.Mutex
	queue    []*waitingSubrequest
	clusters map[string]progress // Only clusters with outstanding subrequests have an entry.
	// overloaded is set from the moment at which the queue has proved too long, until half of the share is free. Under
	// steady overload, a queue would delay every subrequest and serve no more of them.
	overloaded bool
}

type waitingSubrequest struct {
	cluster string
	bytes   int64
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
func (s *SubrequestShare) Reserve(cluster string, bytes int64) bool {
	w, reserved := s.reserveOrEnqueue(cluster, bytes)
	if w == nil {
		return reserved
	}
	select {
	case <-w.granted:
		return true
	case <-time.After(subrequestWait):
		return !s.leaveQueue(w)
	}
}

// reserveOrEnqueue returns nil unless the subrequest has to wait.
func (s *SubrequestShare) reserveOrEnqueue(cluster string, bytes int64) (w *waitingSubrequest, reserved bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admit() // nothing announces that other requests have returned memory
	if (len(s.queue) == 0 || s.isQuiet(cluster)) && s.take(cluster, bytes) {
		return nil, true
	}
	b := s.share.budget
	u := b.usage()
	if len(s.queue) > 0 && u.isUsedUp() {
		s.overloaded = true
	}
	if s.overloaded || bytes > s.Size() || !u.letsSubrequestWait(cluster, s.clusters, b.alarm.Now()) {
		return nil, false
	}
	w = &waitingSubrequest{cluster: cluster, bytes: bytes, granted: make(chan struct{})}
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
	s.queue, s.overloaded = slices.Delete(s.queue, i, i+1), true
	s.admit()
	return true
}

// Release gives back what Reserve took. answered says whether a backend has responded.
func (s *SubrequestShare) Release(cluster string, bytes int64, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.share.Release(bytes)
	p := s.clusters[cluster]
	if answered {
		p.silentSince = s.share.budget.alarm.Now()
	}
	if p.held -= bytes; p.held > 0 {
		s.clusters[cluster] = p
	} else {
		delete(s.clusters, cluster)
	}
	s.admit()
	if s.share.Taken() <= s.Size()/2 {
		s.overloaded = false
	}
}

// admit gives room to the subrequests whose turn has come, and to those of quiet clusters. The caller holds mu.
func (s *SubrequestShare) admit() {
	for len(s.queue) > 0 && s.take(s.queue[0].cluster, s.queue[0].bytes) {
		close(s.queue[0].granted)
		s.queue = slices.Delete(s.queue, 0, 1)
	}
	var blocked string // saves lookups, since most of a long queue is for one cluster
	s.queue = slices.DeleteFunc(s.queue, func(w *waitingSubrequest) bool {
		if w.cluster == blocked || !s.isQuiet(w.cluster) || !s.take(w.cluster, w.bytes) {
			blocked = w.cluster
			return false
		}
		close(w.granted)
		return true
	})
}

// isQuiet reports whether a cluster holds little of the share, and does not hang. The caller holds mu.
func (s *SubrequestShare) isQuiet(cluster string) bool {
	p := s.clusters[cluster]
	return p.held < s.Size()/quietDivisor && !p.hangs(s.share.budget.alarm.Now())
}

// take reports whether the bytes fit, and then counts the subrequest as outstanding. The caller holds mu.
func (s *SubrequestShare) take(cluster string, bytes int64) bool {
	size := s.Size()
	if s.isQuiet(cluster) && bytes <= size {
		size += size / quietExcessDivisor
	}
	if !s.share.ReserveWithin(bytes, size) {
		return false
	}
	p := s.clusters[cluster]
	if p.held == 0 {
		p.silentSince = s.share.budget.alarm.Now()
	}
	p.held += bytes
	s.clusters[cluster] = p
	return true
}
