package budget

import "sync/atomic"

// Shares are the parts of the memory limit for what requests keep besides their buffers.
type Shares struct {
	Bodies Share // Bodies are read for a router, buffered, or kept to be sent again.
	Parsed Share // Parsed holds the bodies that routers have parsed.
	Copies Share // Copies are requests to a mirror.

	Compared SpareShare // Compared holds the response bodies of mirrored requests and of their copies.

	Subrequests SubrequestShare // Subrequests count with the requests that wait for them.

	Responses       QueuedShare // Responses holds the large responses to subrequests and from cassettes, with a queue for each source.
	ParsedResponses QueuedShare // ParsedResponses is held only while a script runs, so one queue is enough.
}

func (s *Shares) init(b *Budget) {
	s.Bodies = Share{budget: b, divisor: bodiesDivisor}
	s.Parsed = Share{budget: b, divisor: parsedDivisor}
	s.Subrequests = SubrequestShare{share: Share{budget: b, divisor: subrequestsDivisor}, clusters: map[string]progress{}, overloaded: map[string]bool{}}
	s.Copies = Share{budget: b, divisor: CopiesDivisor}
	s.Compared.budget = b
	s.Responses = QueuedShare{budget: b, divisor: responsesDivisor, guaranteed: minMembers, queues: map[string][]*Claim{}}
	s.ParsedResponses = QueuedShare{budget: b, divisor: responsesDivisor, guaranteed: 1, computes: true, queues: map[string][]*Claim{}}
}

// Share limits one use of memory to a part of the limit. Any goroutine may use it.
type Share struct {
	budget  *Budget
	divisor int64
	taken   atomic.Int64
}

// Size returns the bytes that the share has in total; 0 if there is no limit.
func (s *Share) Size() int64 { return s.budget.limit.Load() / s.divisor }

// Taken returns the bytes that are reserved.
func (s *Share) Taken() int64 { return s.taken.Load() }

// Reserve takes bytes from the share and from the memory limit, until Release. It reports false if they do not fit.
func (s *Share) Reserve(bytes int64) bool { return s.ReserveWithin(bytes, s.Size()) }

// ReserveWithin is Reserve as if the share had this size; 0 means no limit.
func (s *Share) ReserveWithin(bytes, size int64) bool {
	total := s.taken.Add(bytes)
	if total <= size/guaranteedDivisor {
		s.budget.Charge(bytes)
		return true
	}
	if (total <= size || size == 0) && s.budget.Reserve(bytes) {
		return true
	}
	s.taken.Add(-bytes)
	return false
}

// Release gives back what Reserve took.
func (s *Share) Release(bytes int64) {
	s.taken.Add(-bytes)
	s.budget.Release(bytes)
}
