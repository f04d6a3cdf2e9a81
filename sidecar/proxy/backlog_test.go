package proxy_test

import (
	"testing"
	"time"
)

func scarceMemory(s *setup) {
	s.settings.Limits.Memory, s.settings.Limits.HeadTimeout = 1<<20, 10*time.Second
}

func TestAbandonedUploadsToAHungBackendKeepNoOtherRequestWaiting(t *testing.T) {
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
		expectElapsed(t, began, 0, time.Millisecond)
		if losses(log) == 0 || sc.Active() < 4 {
			t.Errorf("%d losses are logged, and %d deliveries are left", losses(log), sc.Active())
		}
	})
}

func TestBurstThatQueuesAtAWorkingBackendArrivesAlthoughMemoryIsShort(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const burst = 24
		turns := time.Tick(400 * time.Millisecond)
		up := newUpstream(t, func(c *far) {
			<-turns
			c.request()
			c.write(ok)
		})
		log, logs := logged()
		sc := newSidecar(t, to(up), logs, scarceMemory, streamIdle(time.Hour))
		for range burst {
			dialRaw(t, sc.addr).send(framings["length"](beyondWindow)).close()
		}
		<-time.After(time.Minute)
		if got := len(up.requests()); got != burst || losses(log) != 0 {
			t.Errorf("%d of %d requests have arrived, and %d losses are logged", got, burst, losses(log))
		}
	})
}
