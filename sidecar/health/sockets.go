package health

import (
	"time"

	"outrider/sidecar/health/check"
)

// sockets bounds the sockets that checks use at the same time. Checks that are due get them
// in turn.
type sockets struct {
	limit   int // 0 means none
	inUse   int
	waiting []*watch  // due checks, the longest waiting first
	full    time.Time // when a check last found too few
}

// enqueue adds a check that is due.
func (s *sockets) enqueue(w *watch) {
	w.check.waiting = true
	s.waiting = append(s.waiting, w)
}

// haveNext reports whether a check waits, and there are sockets for it. A check that needs
// more than the limit runs alone.
func (s *sockets) haveNext() bool {
	return len(s.waiting) > 0 && (s.limit == 0 || s.inUse == 0 || s.inUse+s.waiting[0].target.sockets() <= s.limit)
}

// next removes the next check to start from the queue; nil if there is none, or if there are
// too few sockets.
func (s *sockets) next(now time.Time) *watch {
	if !s.haveNext() {
		if len(s.waiting) > 0 {
			s.full = now
		}
		return nil
	}
	w := s.waiting[0]
	s.waiting[0], s.waiting = nil, s.waiting[1:]
	w.check.waiting = false
	return w
}

// take counts the sockets that a check of w may use, until they are subtracted from inUse.
func (s *sockets) take(w *watch) int {
	n := w.target.sockets()
	s.inUse += n
	return n
}

// sockets returns how many sockets a check of the target may use at the same time.
func (t *Target) sockets() int { return check.Sockets(t.checker()) }

// Delay describes a check that began late.
type Delay struct {
	Name     string // of the target
	Interval time.Duration
	By       time.Duration // since it was due
	Sockets  int           // the limit of sockets, if it waited for one; else 0: this process gets too little CPU time
}

// noteDelay counts a check that begins now if it is late: it had to wait for a socket, or half
// an interval has passed since it was due. The first check of a target is never late, because
// at the start all of them are due at once.
func (m *Monitor) noteDelay(w *watch, now time.Time) {
	waited := m.sockets.full.After(w.check.due)
	by := now.Sub(w.check.due)
	if w.check.ended.IsZero() || !waited && by < w.target.Interval/2 {
		return
	}
	m.late++
	m.delays.Do(func() {
		m.delay = &Delay{Name: w.target.Name, Interval: w.target.Interval, By: by}
		if waited {
			m.delay.Sockets = m.sockets.limit
		}
	})
}

// Late returns how many checks began late so far.
func (m *Monitor) Late() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.late
}
