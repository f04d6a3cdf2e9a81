package proxy_test

import (
	"net/http"
	"testing"
	"time"
)

func scarceMemory(s *setup) {
	s.settings.Limits.Memory, s.settings.Limits.HeadTimeout = 1<<20, 10*time.Second
}

func TestAbandonedUploadsToAHungBackendGiveWayToOtherRequests(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, func(c *far) {
			if c.readUntil(" ") == "GET " {
				c.write(ok)
			}
			c.await(nil)
		})
		log, logs := logged()
		sc := newSidecar(t, to(up), logs, scarceMemory, streamIdle(time.Hour))
		for range 40 {
			dialRaw(t, sc.addr).send(framings["length"](beyondWindow)).close()
			<-time.After(2 * time.Second)
		}
		began := time.Now()
		expectOK(t, sc.exchange(t, getRoot))
		expectElapsed(t, began, 0, 2*time.Second)
		if losses(log) == 0 || sc.Active() < 4 {
			t.Errorf("%d losses are logged, and %d deliveries are left", losses(log), sc.Active())
		}
	})
}

// slowWorker takes one request in each interval.
func slowWorker(interval time.Duration) func(*far) {
	turns := time.Tick(interval)
	return func(c *far) {
		<-turns
		c.request()
		c.write(ok)
	}
}

// sendBurst starts n uploads whose clients wait neither for each other nor for a response.
func sendBurst(t *testing.T, sc *sidecar, n int) {
	t.Helper()
	upload := framings["length"](beyondWindow)
	for range n {
		c := dialRaw(t, sc.addr)
		go func() { c.send(upload).close() }()
		<-time.After(10 * time.Millisecond)
	}
}

func TestBurstThatQueuesAtAWorkingBackendArrivesAlthoughMemoryIsShort(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const burst = 34 // the last ones wait for most of the head timeout
		up := newUpstream(t, slowWorker(400*time.Millisecond))
		log, logs := logged()
		sc := newSidecar(t, to(up), logs, scarceMemory, streamIdle(time.Hour))
		sendBurst(t, sc, burst)
		<-time.After(time.Minute)
		if got := len(up.requests()); got != burst || losses(log) != 0 {
			t.Errorf("%d of %d requests have arrived, and %d losses are logged", got, burst, losses(log))
		}
	})
}

func TestBacklogThatDrainsSlowlyLetsOtherRequestsPass(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		work := slowWorker(1500 * time.Millisecond)
		up := newUpstream(t, func(c *far) {
			if method, _ := c.in.Peek(3); string(method) == http.MethodGet {
				c.request()
				c.write(ok)
				return
			}
			work(c)
		})
		log, logs := logged()
		sc := newSidecar(t, to(up), logs, scarceMemory, streamIdle(time.Hour))
		sendBurst(t, sc, 25)
		expectOK(t, sc.ask(t, getRoot))
		if losses(log) != 0 {
			t.Error("a loss is logged")
		}
		<-time.After(time.Minute)
	})
}

func TestDeliveriesThatFillTheMemoryStayWhileNoRequestLacksIt(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const burst = 16 // so many are admitted however small the limit is
		up := newUpstream(t, func(c *far) {
			<-time.After(20 * time.Second)
			c.request()
		})
		sendBurst(t, newSidecar(t, to(up), scarceMemory, streamIdle(time.Hour)), burst)
		<-time.After(time.Minute)
		if got := len(up.requests()); got != burst {
			t.Errorf("%d of %d requests have arrived", got, burst)
		}
	})
}
