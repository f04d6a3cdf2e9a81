package budget

import (
	"testing"
	"time"
)

// visitor is a multiplexed connection. Its link is full unless the test says that it keeps up.
type visitor struct {
	*host
	pacer   *Pacer
	keepsUp bool
}

func (h *host) newVisitor() *visitor {
	v := &visitor{host: h}
	v.pacer = h.NewPacer(func() int {
		if v.keepsUp {
			return 0
		}
		return 1000
	})
	return v
}

// send sends a request as the proxy does.
func (v *visitor) send(d Download) *request {
	r := v.newRequest()
	if r.pacer = v.pacer; v.pacer.Join(r) {
		v.Start(r)
		return r
	}
	d.Conn, d.Refuse = r, func() { r.refused = true; v.CompactInput(r) }
	v.pacer.Wait(d)
	return r
}

// get sends requests that get no response.
func (v *visitor) get(n int) (all []*request) {
	for range n {
		all = append(all, v.send(Download{}))
	}
	return all
}

// download sends requests whose responses begin at once, and fill the link.
func (v *visitor) download(n int) []*request {
	all := v.get(n)
	v.respond(all...)
	return all
}

// respond begins the responses of those requests that run.
func (v *visitor) respond(all ...*request) {
	for _, r := range all {
		if r.running {
			v.pacer.BeginDownload(r)
		}
	}
}

// half is the number of requests that take half of 16 MiB.
const half = 8 * mib / UsualCost

// crowded runs a test beside requests that leave so little of 16 MiB that a slow client runs one download at a
// time, and that 20 more requests would not fit.
func crowded(t *testing.T, test func(*testing.T, *visitor)) {
	t.Helper()
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.occupy(new(Bulkhead), 310)
		test(t, h.newVisitor())
	})
}

func TestPacingBeginsAtHalfOfWhatIdleConnectionsLeave(t *testing.T) {
	for name, c := range map[string]struct {
		others          int
		idle, readAhead int64
		starts          int
	}{
		"alone":                {starts: half + 1},
		"beside event streams": {others: 150, starts: half + 1 - 150},
		"beside connections":   {idle: 8 * mib, starts: half/2 + 1},
		"with read-ahead":      {readAhead: 128 << 10, starts: 8*mib/(UsualCost+128<<10) + 1},
	} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			h.occupy(new(Bulkhead), c.others)
			h.ReserveIdle(c.idle)
			h.ExpectReadAhead(c.readAhead)
			expectRunning(t, name, h.newVisitor().get(200), c.starts)
		})
	}
}

func TestReadAheadCountsOnceBeforeAndAfterItArrives(t *testing.T) {
	const readAhead, each = 128 << 10, UsualCost + 128<<10
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.ExpectReadAhead(readAhead)
		first, second := h.newVisitor(), h.newVisitor()
		first.download(20)
		h.Charge(20 * (UsualBuffers + readAhead))
		expectRunning(t, "beside its own downloads", first.download(20), 20)
		h.Charge(20 * (UsualBuffers + readAhead))
		expectRunning(t, "beside those of another visitor", second.get(20), (8*mib-40*each)/(requestCost+readAhead)+1)
	})
}

func TestReadAheadOfAVisitorsOwnDownloadsCountsBetweenTheirHeadsAndTheirData(t *testing.T) {
	const readAhead = 128 << 10
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.ExpectReadAhead(readAhead)
		photos := h.newVisitor().download(100)
		h.pass(tick)
		expectRunning(t, "after a sweep", photos, 8*mib/(UsualCost+readAhead)+1)
	})
}

func TestReadAheadOfOtherVisitorsIsExpectedUntilItIsUnlikely(t *testing.T) {
	const readAhead, others = 128 << 10, 40
	const besideThem, withoutTheirs = 8*mib/(UsualCost+readAhead) + 1 - others, (8*mib-others*UsualCost)/(UsualCost+readAhead) + 1
	for name, c := range map[string]struct {
		after    time.Duration
		answered bool
		starts   int
	}{
		"they have just started":       {0, false, besideThem},
		"their app is slow":            {readAheadPeriod, false, besideThem},
		"they are long polls":          {2 * readAheadPeriod, false, withoutTheirs},
		"little has come at once":      {0, true, withoutTheirs},
		"little has come after a wait": {readAheadPeriod, true, withoutTheirs},
	} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			h.ExpectReadAhead(readAhead)
			other := h.newVisitor()
			theirs := other.get(others)
			h.pass(c.after)
			h.finish(other.get(1)...)
			if c.answered {
				other.respond(theirs...)
			}
			expectRunning(t, name, h.newVisitor().get(100), c.starts)
		})
	}
}

func TestPossibleReadAheadIsAssumedOnlyUntilRoutingExcludesIt(t *testing.T) {
	const readAhead = 128 << 10
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.AllowForReadAhead(readAhead)
		v := h.newVisitor()
		all := v.get(100)
		expectRunning(t, "before routing", all, 8*mib/(UsualCost+readAhead)+1)
		for _, r := range all {
			v.pacer.ExcludeReadAhead(r)
		}
		expectRunning(t, "after routing", all, 100)
	})
}

func TestNoRequestWaitsOverASecondIfAllThatWaitWouldFit(t *testing.T) {
	const room = 14 * mib / UsualCost
	for name, c := range map[string]struct{ own, others, starts int }{
		"they fit":                         {own: room - 200, starts: room - 200},
		"one too many":                     {own: room - 199, starts: 2},
		"another visitor waits with a few": {own: 60, others: 60, starts: 60},
		"another visitor waits with many":  {own: 60, others: 100, starts: 2},
	} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			h.occupy(new(Bulkhead), 200)
			h.pass(tick)
			photos := h.newVisitor().download(c.own)
			h.newVisitor().download(c.others)
			h.pass(900 * time.Millisecond)
			expectRunning(t, name+", while a crowd may still show", photos, 2)
			h.pass(100 * time.Millisecond)
			expectRunning(t, name, photos, c.starts)
		})
	}
}

func TestSlowClientRunsItsDownloadsInOrder(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		photos := v.download(40)
		for i := range 10 {
			v.pass(time.Second)
			expectRunning(t, "on a full link", photos, 1)
			v.expectStartedLast(t, "in its turn", photos[i])
			v.finish(photos[i])
			v.respond(photos...)
		}
	})
}

func TestMainLanePassesRequestsWithoutAResponseAndEndlessDownloads(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		all := v.get(40)
		v.pass(paceInterval - tick)
		expectRunning(t, "while the first is new", all, 1)
		v.pass(tick)
		expectRunning(t, "beside a long poll", all, 2)
		v.respond(all[1])
		v.pass(maxWait - tick)
		expectRunning(t, "beside a download", all, 2)
		v.pass(tick)
		expectRunning(t, "beside an endless download", all, 3)
	})
}

func TestImportantRequestsPassThePhotosOfTheirPage(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		photos := v.download(40)
		scripts := []*request{v.send(Download{Important: true}), v.send(Download{Important: true}), v.send(Download{Important: true})}
		v.respond(scripts...)
		expectRunning(t, "in the two places of the lane", scripts, 2)
		v.finish(scripts[0])
		v.expectStartedLast(t, "in order", scripts...)
		expectRunning(t, "photos", photos, 1)
	})
}

func TestLatecomersPassTheRequestsThatCameTogether(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		v.download(40)
		v.pass(burstTime)
		expectRunning(t, "with the burst", v.download(1), 0)
		v.pass(2 * tick)
		clicks := append(v.download(1), v.download(1)...)
		clicks = append(clicks, v.get(2)...)
		expectRunning(t, "in the two places of the lane", clicks, 2)
		v.finish(clicks[0])
		v.expectStartedLast(t, "the newest first", clicks[3])
	})
}

func TestWindowDoublesWhileTheClientKeepsUp(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		v.keepsUp = true
		photos := v.download(50)
		for _, want := range []int{2, 4, 8, 16} {
			v.pass(paceInterval)
			expectRunning(t, "on a fast link", photos, want)
			v.respond(photos...)
		}
		v.finish(photos[0])
		expectRunning(t, "within the window", photos, 16)
		v.respond(photos...)
		v.keepsUp = false
		v.pass(paceInterval)
		v.finish(photos[2:6]...)
		expectRunning(t, "once the link is full", photos, 12)
	})
}

func TestIdleConnectionLosesItsWindow(t *testing.T) {
	for name, c := range map[string]struct {
		pause            time.Duration
		stillRun, starts int
	}{
		"after a short pause":    {windowLifetime - time.Second, 0, 8},
		"after a long pause":     {windowLifetime + time.Second, 0, 1},
		"beside a long download": {windowLifetime + time.Second, 1, 7},
	} {
		crowded(t, func(t *testing.T, v *visitor) {
			v.keepsUp = true
			first := v.download(8)
			for range 3 {
				v.pass(paceInterval)
				v.respond(first...)
			}
			v.finish(first[c.stillRun:]...)
			v.pass(c.pause)
			expectRunning(t, name, v.download(40), c.starts)
		})
	}
}

func TestCancelledDownloadsNeverStart(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		photos := v.download(40)
		photos[1].lost, photos[30].lost = true, true
		v.finish(photos[0])
		v.expectStartedLast(t, "in its turn", photos[2])
		v.pass(tick)
		if !photos[1].refused || !photos[30].refused || v.Held() != 36 || v.Waiting() != 0 {
			t.Errorf("%d requests are held, and %d wait for memory", v.Held(), v.Waiting())
		}
	})
}

func TestSlowClientsGiveUpTheirNewestDownloadsWhenTheRoomToWaitIsFull(t *testing.T) {
	for keepsUp, wantsRefusals := range map[bool]bool{true: false, false: true} {
		crowded(t, func(t *testing.T, v *visitor) {
			v.keepsUp = keepsUp
			photos := v.download(1)
			for range 2 { // they fill the express lane
				v.respond(v.send(Download{Important: true}))
			}
			for i := range 130 {
				photos = append(photos, v.send(Download{Size: 64<<10 - 512, Important: i == 126}))
			}
			if v.settle(); photos[128].refused || !photos[129].refused {
				t.Fatal("half of the limit does not have room for exactly 128 requests")
			}
			v.pass(paceInterval)
			if photos[128].refused != wantsRefusals || photos[127].refused || photos[100].refused {
				t.Errorf("keeps up %t: %d requests are left", keepsUp, v.Held())
			}
		})
	}
}

func TestCancelledLatecomerNeverStarts(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		v.download(40)
		v.pass(burstTime + 2*tick)
		clicks := v.download(3)
		clicks[2].lost = true
		v.finish(clicks[0])
		expectRunning(t, "in the free place of the lane", clicks[2:], 0)
	})
}

func TestNewDownloadDoesNotPassThoseThatWait(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		earlier := v.get(2)
		<-time.After(paceInterval) // the first leaves its place between two sweeps
		v.get(1)
		v.expectStartedLast(t, "after a third has arrived", earlier...)
	})
}

func TestArrivalsDoNotDelayTheGrowthOfTheWindow(t *testing.T) {
	crowded(t, func(t *testing.T, v *visitor) {
		v.keepsUp = true
		photos := v.download(40)
		for range 2 {
			<-time.After(paceInterval/2 - tick)
			v.get(1)
			v.pass(tick)
		}
		expectRunning(t, "on a fast link", photos, 2)
	})
}

func TestPacingBeginsAtHalfOfTheContainersRoom(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		h.LimitGrowth(40 * downloadCost)
		expectRunning(t, "downloads", h.newVisitor().download(100), 20)
		if h.Waiting() > 0 {
			t.Errorf("%d requests wait outside the pacer", h.Waiting())
		}
	})
}
