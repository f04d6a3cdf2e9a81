package budget

import (
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func TestStalledBulkheadsLeaveRoomForAnotherOne(t *testing.T) {
	t.Parallel()
	seed.Check(t, func(t *rapid.T) {
		u := usage{limit: rapid.Int64Range(32<<20, 64<<20).Draw(t, "limit")}
		for range rapid.IntRange(1, 3).Draw(t, "stalled bulkheads") {
			for running := int64(0); u.admitsToBulkhead(running); running++ {
				u.used += UsualCost
				u.active++
			}
			if u.used < u.limit {
				t.Fatalf("a bulkhead waits below the limit: %+v", u)
			}
		}
		u.idle = rapid.Int64Range(0, u.maxIdle()).Draw(t, "connections that arrive later")
		u.used += u.idle
		if !u.admitsUnrouted(0) || !u.admitsToBulkhead(minMembers) {
			t.Fatalf("a small bulkhead waits: %+v", u)
		}
	})
}

func TestUnroutedRequestsWaitWhenTheReserveOrTheRoomToWaitIsFull(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		usage   usage
		waiting int64
		admits  bool
	}{
		"no limit":             {usage{used: 900, active: minActive}, 400, true},
		"in the reserve":       {usage{limit: 800, used: 899, active: minActive}, 399, true},
		"beyond the reserve":   {usage{limit: 800, used: 900, active: minActive}, 0, false},
		"bulkheads have grown": {usage{limit: 800, used: 1000, active: 50, members: 49}, 0, true},
		"far too much":         {usage{limit: 800, used: 1100, active: 50, members: 49}, 0, false},
		"no room to wait":      {usage{limit: 800, used: 800, active: minActive}, 400, false},
		"hardly any requests":  {usage{limit: 800, used: 900, active: minActive - 1}, 400, true},
	} {
		if got := c.usage.admitsUnrouted(c.waiting); got != c.admits {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestRequestsAreRefusedEarlyOnlyIfTheyEndangerOtherBulkheads(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	read, upload := Waiter{Refusable: true}, Waiter{Refusable: true, Grows: true}
	for name, c := range map[string]struct {
		waiter              Waiter
		used, idle, waiting int64
		refused             bool
	}{
		"nothing runs out":           {upload, 16, 7, 7, false},
		"the room to wait does":      {read, 16, 0, 8, true},
		"connections do":             {read, 16, 8, 0, true},
		"its body takes the reserve": {upload, 17, 0, 0, true},
		"others take the reserve":    {read, 17, 0, 0, false},
		"its data could be lost":     {Waiter{}, 30, 8, 8, false},
	} {
		u := usage{limit: 16 * mib, used: c.used * mib, idle: c.idle * mib}
		if got := u.refusesEarly(&c.waiter, c.waiting*mib); got != c.refused {
			t.Errorf("%s: got %t", name, got)
		}
		if u.limit = 0; u.refusesEarly(&c.waiter, c.waiting*mib) {
			t.Errorf("%s: refused although a reload has removed the limit", name)
		}
	}
}

func TestABurstThatIsBeingRoutedLeavesTheReserveToReservations(t *testing.T) {
	t.Parallel()
	u := usage{limit: 16 << 20, used: 16 << 20, active: 370, members: 370}
	for u.admitsUnrouted(0) {
		u.used += requestCost
		u.active++
	}
	if got := u.reservable(); got < 2<<20-requestCost {
		t.Errorf("%d bytes of the reserve are left", got)
	}
	if u.members = 0; u.reservable() > 2<<20 {
		t.Errorf("requests that are never routed leave %d bytes, more than the reserve", u.reservable())
	}
	if u.members = u.active; u.reservable() > 0 {
		t.Errorf("routed requests leave %d bytes of a full reserve", u.reservable())
	}
}

func TestAFewRequestsRunHoweverSmallTheLimitIs(t *testing.T) {
	t.Parallel()
	for active, admits := range map[int64]bool{minActive - 1: true, minActive: false} {
		if u := (usage{limit: 1, used: active * UsualCost, active: active}); u.admitsToBulkhead(active) != admits {
			t.Errorf("beside %d requests: got %t", active, !admits)
		}
	}
}
