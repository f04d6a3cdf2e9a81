package budget

import (
	"errors"
	"runtime"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func claimsFor(s *QueuedShare, queue string, sizes ...int64) []Claim {
	claims := make([]Claim, len(sizes))
	for i, size := range sizes {
		s.Grow(&claims[i], queue, size)
	}
	return claims
}

func expectHeld(t *testing.T, claims []Claim, want ...int64) {
	t.Helper()
	for i := range claims {
		if claims[i].held != want[i] {
			t.Errorf("claim %d holds %d bytes, want %d", i, claims[i].held, want[i])
		}
	}
}

func TestClaimAboveTheShareRunsAloneAndIsNotOvertaken(t *testing.T) {
	h := newHost(400)
	claims := claimsFor(&h.ParsedResponses, "", 10, 1000, 10, 10)
	expectHeld(t, claims, 10, 0, 0, 0)
	claims[0].Release()
	expectHeld(t, claims, 0, 1000, 0, 0)
	if h.used() != 100 {
		t.Errorf("it takes %d bytes from other requests, want only the share", h.used())
	}
	claims[1].Release()
	expectHeld(t, claims, 0, 0, 10, 10)
}

func TestStalledQueueLeavesAnotherItsFirstClaims(t *testing.T) {
	h := newHost(400)
	stalled := claimsFor(&h.Responses, "stalled", 101, 101)
	expectHeld(t, stalled, 101, 0)
	healthy := claimsFor(&h.Responses, "healthy", 5, 5, 5, 5, 5)
	expectHeld(t, healthy, 5, 5, 5, 5, 0)
	stalled[1].Release()
	stalled[0].Release()
	expectHeld(t, healthy, 5, 5, 5, 5, 5)
}

func TestPausedClaimsYieldTheirPlacesUpToTheLimit(t *testing.T) {
	claims := claimsFor(&newHost(400).Responses, "", 150, 150, 150, 150)
	claims[0].SetPaused(true)
	expectHeld(t, claims, 150, 150, 0, 0)
	claims[1].SetPaused(true)
	claims[2].SetPaused(true)
	expectHeld(t, claims, 150, 150, 150, 0)
}

func TestClaimsLeaveTheReserveToOthers(t *testing.T) {
	h := newHost(400)
	h.Charge(395)
	expectHeld(t, claimsFor(&h.ParsedResponses, "", 10, 10), 10, 0)
	if h.used() != 400 {
		t.Errorf("%d bytes are in use", h.used())
	}
}

func TestResponsesAreParsedOnlyAsFastAsProcessorsBecomeFree(t *testing.T) {
	most := max(runtime.GOMAXPROCS(0), minMembers)
	claims := claimsFor(&newHost(mib).ParsedResponses, "", slices.Repeat([]int64{1}, most+1)...)
	expectHeld(t, claims[most-1:], 1, 0)
	claims[0].Release()
	expectHeld(t, claims[most-1:], 1, 1)
}

func TestNoClaimWaitsWithoutALimit(t *testing.T) {
	expectHeld(t, claimsFor(&newHost(0).ParsedResponses, "", 1<<40, 1<<40), 1<<40, 1<<40)
}

func TestWaitToParseAResponseEnds(t *testing.T) {
	withLimit(t, 400, func(t *testing.T, h *host) {
		first, second, began := Claims{Budget: h.Budget}, Claims{Budget: h.Budget}, time.Now()
		if err := first.ReserveParsed(100); err != nil {
			t.Fatal(err)
		}
		if err := second.ReserveParsed(1); !errors.Is(err, ErrNoRoom) || time.Since(began) != maxWait {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestGrowingClaimsStayBoundedAndNeverDeadlock(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		const share, largest = 100, 120
		h, queues := newHost(4*share), []string{"a", "b"}
		left := make([]*Claim, 40)
		for i := range left {
			left[i] = new(Claim)
		}
		for len(left) > 0 {
			running := slices.DeleteFunc(slices.Clone(left), func(c *Claim) bool { return c.wanted > 0 })
			if len(running) == 0 || h.used() > share || h.Responses.taken > share+2*minMembers*largest {
				t.Fatalf("%d claims run, %d bytes are held and %d charged", len(running), h.Responses.taken, h.used())
			}
			c := running[rapid.IntRange(0, len(running)-1).Draw(t, "claim")]
			if bytes := rapid.Int64Range(20, largest).Draw(t, "bytes"); c.held+bytes <= largest {
				h.Responses.Grow(c, rapid.SampledFrom(queues).Draw(t, "queue"), bytes)
				continue
			}
			c.Release()
			left = slices.DeleteFunc(left, func(other *Claim) bool { return other == c })
		}
		if h.used() != 0 || h.Responses.taken != 0 || len(h.Responses.queues) != 0 {
			t.Fatalf("%d bytes and %d queues are left", h.Responses.taken, len(h.Responses.queues))
		}
	})
}
