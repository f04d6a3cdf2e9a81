package cluster

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func limited(t testing.TB, limit int, weights ...int) *Cluster {
	c := newCluster(t, weights...)
	c.SetPolicy(&Policy{MaxInFlight: limit})
	return c
}

func TestPickSkipsFullBackends(t *testing.T) {
	c := limited(t, 2, 1, 1, 1)
	turns := pick(c, 6)
	for i := range 3 {
		if turns[at(i)] != 2 {
			t.Errorf("backend %d has %d of 6 slots, want its 2", i, turns[at(i)])
		}
	}
	var tried Tried
	if b := c.Pick(&tried); b != nil || !tried.Full() {
		t.Errorf("with all slots in use Pick returns %v (full: %t)", b, tried.Full())
	}
	second := c.Backends()[1]
	second.Release(false)
	tried.Reset()
	if b := c.Pick(&tried); b != second {
		t.Errorf("one slot is free, at %v, and Pick returns %v", second, b)
	}
	if c.Acquire(second) {
		t.Error("Acquire returns a slot that is not free")
	}
}

func TestOnlyRequestsWithoutAResponseCountAsWaiting(t *testing.T) {
	c := newCluster(t, 1)
	c.SetPolicy(&Policy{MaxWaiting: 2})
	for range 1500 { // event streams: their responses have started and do not end
		b := c.Pick(nil)
		if b == nil {
			t.Fatal("an open stream counts as waiting")
		}
		b.ResponseStarted(true)
	}
	waiting := []*Backend{c.Pick(nil), c.Pick(nil)}
	var tried Tried
	if b := c.Pick(&tried); b != nil || !tried.Full() {
		t.Errorf("with two waiting requests Pick returns %v (full: %t)", b, tried.Full())
	}
	waiting[0].Release(false) // it failed without a response
	if c.Pick(nil) == nil {
		t.Error("the slot of a failed request was not released")
	}
	waiting[1].ResponseStarted(true)
	waiting[1].Release(true)
	if c.Pick(nil) == nil || c.Pick(nil) != nil {
		t.Error("a response does not make room for exactly one more request")
	}
}

func TestWithoutLimitsNoBackendIsFull(t *testing.T) {
	c := newCluster(t, 1)
	for range 5000 {
		if c.Pick(nil) == nil {
			t.Fatal("a backend without limits is full")
		}
	}
}

func TestNothingIsFullWhenNothingIsUsable(t *testing.T) {
	c := limited(t, 1, 1)
	c.SetState(at(0), Down)
	var tried Tried
	if b := c.Pick(&tried); b != nil || tried.Full() {
		t.Errorf("got %v, full %t", b, tried.Full())
	}
}

func TestATrialIsOneRequestAtATime(t *testing.T) {
	c := newCluster(t, 1)
	c.SetState(at(0), Trial)
	b := c.Pick(nil)
	if b == nil || c.Usable() != 1 {
		t.Fatal("a backend on trial cannot be picked")
	}
	if c.Pick(nil) != nil {
		t.Error("a second request was sent to a backend on trial")
	}
	b.Release(false)
	if c.Pick(nil) == nil {
		t.Error("the next request was not sent to a backend on trial")
	}
}

func TestATrialWaitsOnlyForTheResponseToItsOwnRequest(t *testing.T) {
	c := newCluster(t, 1)
	b := c.Pick(nil) // a stream
	b.ResponseStarted(true)
	c.Pick(nil) // a long poll
	c.SetState(at(0), Trial)
	if c.Pick(nil) == nil {
		t.Fatal("earlier requests have taken the slot of the trial")
	}
	if ofSession, _ := c.PickTagged(b.Tag(), new(Tried)); ofSession != b || !c.Acquire(b) {
		t.Error("the trial refuses a request that is tied to the backend")
	}
	if c.Pick(nil) != nil || c.PickKeyed(1, nil) != nil {
		t.Error("a second request was sent to a backend on trial")
	}
	b.ResponseStarted(false)
	if c.Pick(nil) == nil {
		t.Error("the slot is still taken after the head of the response")
	}
}

func TestAProbeSendsOneNewRequestToASuspect(t *testing.T) {
	c := newCluster(t, 1, 1, 1)
	suspect := c.BackendAt(at(0))
	c.SetState(at(0), Suspect)
	suspect.Probe()
	var tried Tried
	tried.Add(c.BackendAt(at(1)))
	if c.Pick(&tried) == suspect {
		t.Error("a retry is the probe")
	}
	if got := finished(c, 10)[at(0)]; got != 1 {
		t.Errorf("the suspect got %d of 10 requests", got)
	}
	suspect.Probe()
	c.SetState(at(0), Up)
	c.SetState(at(0), Suspect)
	if got := finished(c, 10)[at(0)]; got != 0 {
		t.Errorf("the probe of an earlier suspicion sent %d requests", got)
	}
}

func TestTheLimitHoldsAtEveryMoment(t *testing.T) {
	const limit = 3
	c := limited(t, limit, 1, 3, 2)
	under := make(map[*Backend]*atomic.Int64)
	for _, b := range c.Backends() {
		under[b] = new(atomic.Int64)
	}
	var all sync.WaitGroup
	var served atomic.Int64
	for range 16 {
		all.Go(func() {
			for range 3000 {
				b := c.Pick(nil)
				if b == nil {
					continue
				}
				if n := under[b].Add(1); n > limit {
					t.Errorf("%d requests at a time on %v", n, b)
				}
				served.Add(1)
				under[b].Add(-1)
				b.Release(false)
			}
		})
	}
	all.Wait()
	if served.Load() == 0 {
		t.Error("nothing was served")
	}
	for _, b := range c.Backends() {
		if n := b.Counters().InFlight.Load(); n != 0 {
			t.Errorf("%d slots of %v were not released", n, b)
		}
	}
}

// In some rounds both see the last slot free before either acquires it:
// they start each one together, which is where a check apart from the taking
// acquires two slots.
func TestTheLastSlotIsAcquiredOnce(t *testing.T) {
	const rounds = 100_000
	b := limited(t, 1, 1).Backends()[0]
	var arrived, had, left atomic.Int64
	meet := func(at *atomic.Int64, round int64) {
		for at.Add(1); at.Load() < 2*round; {
			runtime.Gosched()
		}
	}
	compete := func() {
		for round := int64(1); round <= rounds; round++ {
			meet(&arrived, round)
			entered := b.acquire(limits{inFlight: 1})
			if entered && had.Add(1) > 1 {
				t.Errorf("round %d: the one slot was acquired twice", round)
			}
			meet(&left, round)
			if entered {
				had.Add(-1)
				b.Release(false)
			}
		}
	}
	var both sync.WaitGroup
	both.Go(compete)
	both.Go(compete)
	both.Wait()
}

func BenchmarkPickWithLimit(b *testing.B) {
	c := limited(b, 1024, 1, 1, 1)
	b.ReportAllocs()
	for b.Loop() {
		c.Pick(nil).Release(false)
	}
}

func BenchmarkPickOfFull(b *testing.B) {
	c := limited(b, 1, 1000, 999, 1)
	pick(c, 3)
	for b.Loop() {
		c.Pick(nil)
	}
}
