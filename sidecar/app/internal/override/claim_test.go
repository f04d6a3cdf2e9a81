package override

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestConcurrentRequestsNeverClaimMoreThanAllowed(t *testing.T) {
	const times = 200_000
	o := &override{times: times}
	var claimed atomic.Int64
	var requests sync.WaitGroup
	for range 8 {
		requests.Go(func() {
			for o.claim() {
				claimed.Add(1)
			}
		})
	}
	requests.Wait()
	if claimed.Load() != times {
		t.Errorf("%d requests have claimed %d", claimed.Load(), times)
	}
}
