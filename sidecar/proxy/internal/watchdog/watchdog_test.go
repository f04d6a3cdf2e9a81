package watchdog

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/seed"
	"outrider/sidecar/internal/base/alarm"
)

// exchange has a size, so that each has an address of its own.
type exchange struct{ _ int }

// handed counts how a test's exchanges left their tickets.
type handed struct {
	left, taken [guardTasks * guardRounds]atomic.Int32
}

const (
	guardTasks  = 48
	guardRounds = 30
)

func TestEachTicketIsWonExactlyOnce(t *testing.T) {
	seed.Check(t, func(rt *rapid.T) {
		tasks := rapid.IntRange(1, guardTasks).Draw(rt, "tasks")
		lifetime := time.Duration(rapid.IntRange(0, 3).Draw(rt, "lifetime")) * time.Millisecond
		seed := rapid.Uint64().Draw(rt, "seed")

		g, now, counts := New[exchange](), new(atomic.Int64), new(handed)
		numbers := make(map[*exchange]int)
		exchanges := make([]*exchange, tasks*guardRounds)
		for i := range exchanges {
			exchanges[i] = new(exchange)
			numbers[exchanges[i]] = i
		}
		var working, watching sync.WaitGroup
		over := make(chan struct{})
		for range 2 { // two that take: more than the guard ever has
			watching.Go(func() {
				for {
					g.takeOverdue(time.Duration(now.Load()).Milliseconds(), func(x *exchange) { counts.taken[numbers[x]].Add(1) })
					select {
					case <-over:
						return
					default:
						now.Add(int64(100 * time.Microsecond))
						runtime.Gosched() // the tasks need a processor too
					}
				}
			})
		}
		var refused atomic.Int32
		for task := range tasks {
			working.Go(func() {
				rng := rand.New(rand.NewPCG(seed, uint64(task)))
				for round := range guardRounds {
					i := task*guardRounds + round
					ticket, ok := g.Issue(exchanges[i], lifetime)
					if !ok {
						refused.Add(1)
						counts.left[i].Add(1)
						continue
					}
					for range rng.IntN(200) {
						_ = now.Load()
					}
					if g.Redeem(ticket) {
						counts.left[i].Add(1)
					}
				}
			})
		}
		working.Wait()
		close(over)
		watching.Wait()
		for i := range exchanges {
			if left, taken := counts.left[i].Load(), counts.taken[i].Load(); left+taken != 1 {
				rt.Errorf("exchange %d was left %d times and taken %d times", i, left, taken)
			}
		}
		if n := refused.Load(); n > 0 {
			rt.Errorf("%d tickets were refused to %d tasks", n, tasks)
		}
		if g.takeOverdue(0, func(*exchange) {}) != alarm.Never {
			rt.Errorf("a slot is not free again")
		}
	})
}

func TestAStuckRouteKeepsItsSlotUntilItReturns(t *testing.T) {
	g := New[exchange]()
	tickets := make([]Ticket[exchange], maxSlots)
	for i := range tickets {
		issued, ok := g.Issue(new(exchange), time.Duration(i)*time.Minute+time.Second)
		if !ok {
			t.Fatalf("no ticket for exchange %d", i)
		}
		tickets[i] = issued
	}
	taken := 0
	for now := int64(0); now <= 3*time.Minute.Milliseconds(); {
		now = g.takeOverdue(now, func(*exchange) { taken++ })
	}
	if taken != 3 {
		t.Errorf("%d tickets were overdue, want 3", taken)
	}
	if _, ok := g.Issue(new(exchange), 0); ok {
		t.Error("a ticket was issued while every slot is held")
	}
	if g.Redeem(tickets[2]) {
		t.Error("a ticket that was taken could be handed in")
	}
	if _, ok := g.Issue(new(exchange), 0); !ok {
		t.Error("a Route that returned late still holds its slot")
	}
	if !g.Redeem(tickets[12]) {
		t.Error("a ticket in time could not be handed in")
	}
}

func TestTheWatchdogSleepsBesideRoutesThatAreStuckForEver(t *testing.T) {
	g := New[exchange]()
	if _, ok := g.Issue(new(exchange), time.Minute); !ok {
		t.Fatal("no ticket")
	}
	due := g.takeOverdue(0, func(*exchange) { t.Error("taken early") })
	if due == alarm.Never {
		t.Fatal("a ticket is out, and the watchdog would sleep for ever")
	}
	taken := 0
	for range time.Minute.Milliseconds()/longestInterval + 1 {
		due = g.takeOverdue(due, func(*exchange) { taken++ })
	}
	if due != alarm.Never || taken != 1 {
		t.Errorf("the watchdog keeps running for a ticket that it has taken %d times", taken)
	}
}

func TestAPauseOfTheProcessCountsAsOneLook(t *testing.T) {
	const limit = 640 * time.Millisecond
	for pause, want := range map[int64]int64{0: 641, 600: 1200, 5000: 5600} {
		faketime.Test(t, func(t *testing.T) {
			g, takenAt := New[exchange](), int64(0)
			g.Issue(new(exchange), limit)
			for now := pause; now != alarm.Never; {
				now = g.takeOverdue(now, func(*exchange) { takenAt = now })
			}
			if takenAt != want {
				t.Errorf("after a pause of %d ms, the ticket was taken at %d ms, want %d", pause, takenAt, want)
			}
		})
	}
}

func TestTheAlarmRingsEarlyHoweverLongTheLimitIs(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		g := New[exchange]()
		g.Issue(new(exchange), 10140*time.Millisecond)
		if first := g.takeOverdue(0, nil); first > 2*longestInterval {
			t.Errorf("the first look is at %d ms", first)
		}
	})
}
