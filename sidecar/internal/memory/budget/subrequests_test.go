package budget

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestSubrequestWaitsOnlyIfMemoryIsLeftAndAResponseIsLikely(t *testing.T) {
	const now = 5000
	type clusters = map[string]progress
	busy, hung := progress{3, now - 999}, progress{3, now - 1000}
	for name, c := range map[string]struct {
		usage    usage
		clusters clusters
		want     bool
	}{
		"its cluster is busy":            {usage{limit: 8, used: 7}, clusters{"own": busy}, true},
		"another one is busy":            {usage{limit: 8}, clusters{"other": busy}, true},
		"another one hangs":              {usage{limit: 8}, clusters{"own": busy, "other": hung}, true},
		"connections take the rest":      {usage{limit: 8, used: 9, idle: 4}, clusters{"own": busy}, true},
		"requests take the limit":        {usage{limit: 8, used: 8}, clusters{"own": busy}, false},
		"it hangs beside a healthy one":  {usage{limit: 8}, clusters{"own": hung, "other": busy}, false},
		"a hung one has the whole share": {usage{limit: 8}, clusters{"other": hung}, false},
		"the loop has stopped":           {usage{}, clusters{"own": busy}, false},
	} {
		if got := c.usage.letsSubrequestWait("own", c.clusters, now); got != c.want {
			t.Errorf("%s: waits = %t, want %t", name, got, c.want)
		}
	}
}

// ask reserves room in another goroutine. The result receives "granted" or "refused".
func (h *host) ask(bytes int64) <-chan string { return h.askCluster("auth", bytes) }

func (h *host) askCluster(cluster string, bytes int64) <-chan string {
	result := make(chan string, 1)
	go func() {
		_, reserved := h.Subrequests.Reserve(cluster, bytes)
		result <- map[bool]string{true: "granted", false: "refused"}[reserved]
	}()
	synctest.Wait()
	return result
}

func expectSubrequest(t *testing.T, result <-chan string, want string) {
	t.Helper()
	synctest.Wait()
	got := "waiting"
	if len(result) > 0 {
		got = <-result
	}
	if got != want {
		t.Errorf("the subrequest is %s, want %s", got, want)
	}
}

func TestSubrequestsGetRoomInTheOrderOfTheirArrival(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		expectSubrequest(t, h.ask(3*mib), "granted")
		expectSubrequest(t, h.ask(5*mib), "refused") // it can never fit
		large, small := h.ask(4*mib), h.ask(mib)
		expectSubrequest(t, small, "waiting")
		h.Subrequests.Release(Reservation{cluster: "auth", bytes: 3 * mib}, true)
		expectSubrequest(t, large, "granted")
		expectSubrequest(t, small, "waiting")
		h.Subrequests.Release(Reservation{cluster: "auth", bytes: 4 * mib}, true)
		expectSubrequest(t, small, "granted")
		h.Subrequests.Release(Reservation{cluster: "auth", bytes: mib}, true)
		if h.used() != 0 || len(h.Subrequests.clusters) != 0 {
			t.Errorf("%d bytes and the clusters %v are left", h.used(), h.Subrequests.clusters)
		}
	})
}

func TestSubrequestYieldsItsPlaceAfterASecond(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.ask(3 * mib)
		large := h.ask(2 * mib)
		h.pass(time.Second - tick)
		small := h.ask(mib)
		expectSubrequest(t, large, "waiting")
		h.pass(tick)
		expectSubrequest(t, large, "refused")
		expectSubrequest(t, small, "granted")
	})
}

func TestOnlyAResponseShowsThatAClusterNoLongerHangs(t *testing.T) {
	for answered, want := range map[bool]string{true: "waiting", false: "refused"} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			h.ask(2 * mib)
			h.ask(2 * mib)
			h.pass(time.Second)
			h.Subrequests.Release(Reservation{cluster: "auth", bytes: 2 * mib}, answered)
			expectSubrequest(t, h.ask(2*mib), "granted")
			expectSubrequest(t, h.ask(mib), want)
			h.pass(time.Second)
		})
	}
}

func TestSubrequestsDoNotWaitUntilAnOverloadHasEnded(t *testing.T) {
	for name, overload := range map[string]func(*host){
		"a wait has timed out": func(h *host) { h.pass(time.Second) },
		"the memory was used up": func(h *host) {
			h.Charge(16 * mib)
			h.ask(mib)
			h.Release(16 * mib)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLimit(t, 16*mib, func(t *testing.T, h *host) {
				for range 5 {
					h.ask(mib)
				}
				overload(h)
				synctest.Wait()
				h.Subrequests.Release(Reservation{cluster: "auth", bytes: mib}, true)
				expectSubrequest(t, h.ask(2*mib), "refused")
				h.Subrequests.Release(Reservation{cluster: "auth", bytes: mib}, true)
				h.Subrequests.Release(Reservation{cluster: "auth", bytes: mib}, true)
				expectSubrequest(t, h.ask(4*mib), "waiting")
				h.pass(time.Second)
			})
		})
	}
}

func TestQuietClusterPassesTheQueueOfASlowOne(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.askCluster("slow", 4*mib)
		slow := h.askCluster("slow", mib/4)
		for range 3 {
			expectSubrequest(t, h.ask(mib/4), "granted")
		}
		fourth := h.ask(mib / 4)
		expectSubrequest(t, fourth, "waiting")
		h.Subrequests.Release(Reservation{cluster: "auth", bytes: mib / 4, inExcess: true}, true)
		expectSubrequest(t, fourth, "granted")
		expectSubrequest(t, slow, "waiting")
		h.pass(time.Second)
	})
}

func TestHungClustersLeaveTheExcessToAHealthyOne(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.askCluster("hung", 4*mib)
		h.askCluster("hung", mib)
		h.askCluster("also hung", mib/2)
		h.pass(time.Second)
		expectSubrequest(t, h.askCluster("also hung", mib/2), "refused")
		expectSubrequest(t, h.ask(mib/2), "granted")
	})
}

func TestQuietClustersExceedTheShareByAQuarterInAll(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		for i := range 100 {
			h.askCluster(strconv.Itoa(i), mib/8)
		}
		if h.used() != 5*mib {
			t.Errorf("they take %d bytes, want 5 MiB", h.used())
		}
		h.pass(time.Second)
	})
}

func TestQuietClustersTakeNoRoomFromTheQueue(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.ask(3 * mib)
		h.ask(mib)
		busy := h.ask(mib)
		for i := range 10 {
			h.askCluster(strconv.Itoa(i), mib/4)
		}
		h.Subrequests.Release(Reservation{cluster: "auth", bytes: mib}, true)
		expectSubrequest(t, busy, "granted")
		h.pass(time.Second)
	})
}

func TestBurstWaitsAlthoughAnotherClusterIsOverloaded(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.askCluster("hung", 4*mib)
		h.askCluster("hung", mib)
		h.pass(time.Second)
		first, _ := h.Subrequests.Reserve("auth", mib)
		second := h.ask(mib)
		expectSubrequest(t, second, "waiting")
		h.Subrequests.Release(first, true)
		expectSubrequest(t, second, "granted")
	})
}
