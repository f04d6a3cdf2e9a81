package telemetry

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestTheSumOfManyLongConnectionsDoesNotOverflow(t *testing.T) {
	s := newScale()
	h := &histogram{counts: make([]atomic.Uint64, s.buckets())}
	const days = 11 * 10_000
	for range days {
		h.observe(s, 24*time.Hour)
	}
	if got := s.read(h).seconds; got != days*24*3600 {
		t.Errorf("the sum is %g s", got)
	}
}
