package budget

import (
	"cmp"
	"sync/atomic"
)

// A SpareShare gives memory to work that no client waits for. Unlike a [Share], it never uses the reserve, and a
// refusal does not count as a shortage, so it changes nothing for requests. Any goroutine may use it.
type SpareShare struct {
	budget *Budget
	taken  atomic.Int64
}

// Size returns the bytes that the share has in total.
func (s *SpareShare) Size() int64 {
	const withoutLimit = 256 << 20
	return cmp.Or(s.budget.Limit(), withoutLimit) / spareDivisor
}

// Room returns the bytes that a brief computation may allocate without a reservation.
func (s *SpareShare) Room() int64 { return max(s.budget.room(), 0) }

// Reserve takes bytes until Release. It reports false if they do not fit. Beyond its first part, the share
// takes only what leaves memory plentiful.
func (s *SpareShare) Reserve(bytes int64) bool {
	b, size := s.budget, s.Size()
	total := s.taken.Add(bytes)
	if total > size || !b.Fits(bytes) || total > size/guaranteedDivisor && b.isShortWith(bytes) {
		s.taken.Add(-bytes)
		return false
	}
	b.Charge(bytes)
	return true
}

// Release gives back what Reserve took.
func (s *SpareShare) Release(bytes int64) {
	s.taken.Add(-bytes)
	s.budget.Release(bytes)
}
