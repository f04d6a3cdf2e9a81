package budget

import (
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"
)

// ErrNoRoom is the reason for refusing a request whose Claim was not granted.
var ErrNoRoom = errors.New("no memory for the large response to a subrequest (limits.buffers)")

// A Claim is one request's part of a QueuedShare. The zero value holds nothing. Only the request's task may use it.
type Claim struct {
	share *QueuedShare // share is nil unless the claim is in a queue.
	queue string

	// The share's lock guards these.
	held    int64
	charged int64         // charged is the part of held that is taken from the memory limit.
	wanted  int64         // wanted is 0 unless the claim waits.
	paused  bool          // paused is set while the request waits for its client.
	granted chan struct{} // granted is closed when it has got what it wanted.
}

// A QueuedShare is a part of the memory limit for which requests wait, even while they hold some of it. Claims
// stay in their queue until they are released, in the order of their arrival. The first ones of each queue may
// exceed the share. So claims cannot deadlock, none is too large, and a queue that stalls does not stop another.
type QueuedShare struct {
	budget     *Budget
	divisor    int64
	guaranteed int  // So many claims of each queue need no room, unless they are larger than the share.
	computes   bool // Its claims keep a processor busy, so more of them would only make scripts miss their deadlines.

	mu     sync.Mutex
	taken  int64
	queues map[string][]*Claim
}

// Grow asks for more bytes, and returns a channel that is closed once c has them. A claim stays in the queue
// that it has joined first. It must be released, whether it was granted or not.
func (s *QueuedShare) Grow(c *Claim, queue string, bytes int64) (granted <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.share == nil {
		c.share, c.queue = s, queue
		s.queues[queue] = append(s.queues[queue], c)
	}
	c.wanted, c.granted = bytes, make(chan struct{})
	s.admit(s.queues[c.queue])
	return c.granted
}

// admit grants the claims of a queue whose turn has come.
func (s *QueuedShare) admit(queue []*Claim) {
	limit := s.budget.Limit()
	if s.computes && limit != 0 {
		queue = queue[:min(len(queue), max(runtime.GOMAXPROCS(0), minMembers))]
	}
	size, blocked := limit/s.divisor, false
	place := 0
	for _, c := range queue {
		if c.paused && s.taken <= limit {
			continue
		}
		if place++; c.wanted == 0 {
			continue
		}
		room := max(0, min(size-s.taken, limit-s.budget.used()))
		guaranteed := place == 1 || place <= s.guaranteed && c.held+c.wanted <= size
		if limit == 0 || guaranteed || !blocked && c.wanted <= room {
			s.grant(c, room)
		} else {
			blocked = true
		}
	}
}

// grant charges only what fits. The excess would use up the reserve, and make small requests fail.
func (s *QueuedShare) grant(c *Claim, room int64) {
	charge := min(c.wanted, room)
	s.budget.Charge(charge)
	s.taken += c.wanted
	c.held, c.charged, c.wanted = c.held+c.wanted, c.charged+charge, 0
	close(c.granted)
}

// WaitingBefore returns the number of claims that wait ahead of c, after Grow.
func (c *Claim) WaitingBefore() (claims int) {
	c.share.mu.Lock()
	defer c.share.mu.Unlock()
	queue := c.share.queues[c.queue]
	for _, other := range queue[:slices.Index(queue, c)] {
		if other.wanted > 0 {
			claims++
		}
	}
	return claims
}

// SetPaused says whether the request waits for its client, which may take long. It then keeps its memory, but
// yields its place among the first claims, unless the claims already hold more than the whole limit.
func (c *Claim) SetPaused(paused bool) {
	s := c.share
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.paused = paused
	s.admit(s.queues[c.queue])
}

// Release gives back all that the claim holds, and ends its wait.
func (c *Claim) Release() {
	if c.share != nil {
		c.share.remove(c)
	}
}

func (s *QueuedShare) remove(c *Claim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues[c.queue] = slices.DeleteFunc(s.queues[c.queue], func(other *Claim) bool { return other == c })
	if len(s.queues[c.queue]) == 0 {
		delete(s.queues, c.queue)
	}
	s.taken -= c.held
	s.budget.Release(c.charged)
	*c = Claim{}
	for _, queue := range s.queues {
		s.admit(queue)
	}
}

// Claims holds the memory of one request for the large responses to its subrequests.
type Claims struct {
	Budget   *Budget
	Received Claim // Received belongs to Shares.Responses.
	Parsed   Claim // Parsed belongs to Shares.ParsedResponses.
}

// ReserveParsed waits for the memory to parse responses, as long as SetLimit allows. Its error is ErrNoRoom.
func (c *Claims) ReserveParsed(bytes int64) error {
	select {
	case <-c.Budget.ParsedResponses.Grow(&c.Parsed, "", bytes):
		return nil
	case <-time.After(time.Duration(c.Budget.maxWait.Load()) * time.Millisecond):
		return ErrNoRoom
	}
}
