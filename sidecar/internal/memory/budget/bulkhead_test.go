package budget

import (
	"testing"
	"time"
)

// route starts a request whatever the limit is, and lets it join p or wait for it.
func (h *host) route(p *Bulkhead, w Waiter) *request {
	r := h.newRequest()
	h.StartNow(r)
	h.join(r, p, w)
	return r
}

// join continues a running request as the proxy does after routing. One that has to wait ends as soon as it resumes.
func (h *host) join(r *request, p *Bulkhead, w Waiter) {
	if p.Join(h.Budget, UsualBuffers) {
		r.bulkhead, r.hasBuffers = p, true
		return
	}
	w.Conn, w.Deposit, r.running = r, UsualBuffers, false
	w.Resume = func() bool {
		r.resumed, h.started = true, append(h.started, r)
		h.Release(UsualBuffers)
		p.Leave(h.Budget)
		if r.pacer != nil {
			r.pacer.Leave(r)
		}
		return !r.ticket.TimedOut
	}
	p.Wait(h.Budget, w)
	h.Done()
}

// full is the number of requests that take a limit of 16 MiB and so much of its reserve that their bulkhead has to wait.
const full = 16*mib/UsualCost + 1

func TestFullBulkheadWaitsWhileAnotherIsServedFromTheReserve(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		var hung, healthy Bulkhead
		members, began := h.occupy(&hung, full), time.Now()
		first := h.route(&hung, Waiter{})
		h.pass(time.Second)
		second := h.route(&hung, Waiter{})
		if n, since := hung.Waiting(); n != 2 || !since.Equal(began) || h.Contended() != h.used() {
			t.Fatalf("%d requests wait since %v, for %d bytes", n, since, h.Contended())
		}
		bystander := h.route(&healthy, Waiter{})
		expectRunning(t, "of the other bulkhead", []*request{bystander}, 1)
		h.finish(bystander, members[0])
		h.settle()
		h.expectStartedLast(t, "in place of a member", first, second)
		if !first.servedNext || first.ticket.TimedOut || h.Contended() != 0 {
			t.Errorf("%d bytes are contended after %+v", h.Contended(), first)
		}
	})
}

func TestNewRequestDoesNotPassThoseThatWaitForItsBulkhead(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		var p Bulkhead
		h.occupy(&p, full)
		first := h.route(&p, Waiter{})
		h.buffers.Add(-mib) // buffers return without a word
		second := h.route(&p, Waiter{})
		h.settle()
		if !first.resumed || !second.resumed {
			t.Fatalf("resumed: the first %t, the second %t", first.resumed, second.resumed)
		}
		h.expectStartedLast(t, "after the second has arrived", first, second)
	})
}

func TestFreeMemoryGoesFirstToTheBulkheadThatRunsTheFewest(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		var large, small Bulkhead
		members := h.occupy(&large, full-60)
		h.occupy(&small, 60)
		earlier, later := h.route(&large, Waiter{}), h.route(&small, Waiter{})
		h.finish(members[0])
		h.settle()
		h.expectStartedLast(t, "in place of a member", later, earlier)
	})
}

func TestTimeInTheCommonQueueCountsTowardsTheWaitForABulkhead(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		var hung Bulkhead
		h.occupy(&hung, full)
		r := &request{ticket: Ticket{Waited: 3000}}
		h.StartNow(r)
		h.join(r, &hung, Waiter{})
		if h.pass(maxWait - 3*time.Second - tick); r.resumed {
			t.Fatal("the request is rejected too early")
		}
		if h.pass(tick); !r.resumed || !r.ticket.TimedOut || r.servedNext {
			t.Errorf("when its time is up: %+v", r)
		}
	})
}

func TestStalledBulkheadGivesUpItsRoomToWaitEarly(t *testing.T) {
	read, write := Waiter{Size: 8 << 10, Refusable: true, HasBystanders: true}, Waiter{Size: 8 << 10, HasBystanders: true}
	lone := Waiter{Size: 8 << 10, Refusable: true}
	for name, c := range map[string]struct {
		waiter           Waiter
		requests         int
		ranOut, givesWay bool
	}{
		"reads crowd out bystanders":  {read, 950, false, true},
		"there is room for them":      {read, 800, false, false},
		"writes could be lost":        {write, 950, true, false},
		"no other bulkhead is in use": {lone, 950, false, false},
		"other work has been refused": {lone, 950, true, true},
	} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			var hung Bulkhead
			h.occupy(&hung, full)
			for range c.requests {
				h.route(&hung, c.waiter)
			}
			h.pass(tick)
			if c.ranOut && h.Reserve(16*mib) {
				t.Fatal("a full budget has granted a reservation")
			}
			if h.pass(bulkheadStall - 2*tick); h.Waiting() != c.requests {
				t.Fatalf("%s: only %d requests wait before the bulkhead counts as stalled", name, h.Waiting())
			}
			h.pass(2 * time.Second)
			if crowded := h.usage().isCrowded(h.bulkheads.size.Load()); h.Waiting() < c.requests != c.givesWay || c.givesWay && (crowded || h.Waiting() < 800) {
				t.Errorf("%s: %d of %d requests still wait; crowded %t", name, h.Waiting(), c.requests, crowded)
			}
		})
	}
}

func TestOverdueRequestsOfABulkheadAreRejectedAFewAtATime(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		var hung Bulkhead
		h.occupy(&hung, 2*full)
		for range maxRefusalsPerTick + 1 {
			h.route(&hung, Waiter{})
		}
		if h.pass(maxWait); h.Waiting() != 1 {
			t.Errorf("%d requests are left for the next tick, want 1", h.Waiting())
		}
	})
}

func TestArrivalsDoNotHideTheStallOfABulkhead(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		var hung Bulkhead
		h.occupy(&hung, full)
		for range 4 {
			for range 320 {
				h.route(&hung, Waiter{Size: 6 << 10, Refusable: true})
			}
			h.pass(tick)
			h.NoteOutOfMemory()
			h.pass(time.Second)
		}
		if h.Waiting() == 4*320 {
			t.Error("no request has given way")
		}
	})
}
