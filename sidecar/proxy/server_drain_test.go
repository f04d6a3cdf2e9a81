package proxy_test

import (
	"testing"
	"time"
)

func TestDrainOfTheAppClosesAnIdleConnectionAndThenStopsItsTimer(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		settings := sc.listener.Settings()
		settings.App = sc.cluster
		sc.listener.Set(settings)
		c := dialRaw(t, sc.addr)
		expectOK(t, c.send(getRoot).response())
		sc.rest(t)
		began := time.Now()
		sc.DrainApp()
		defer sc.UndrainApp()
		c.expectEnd()
		expectElapsed(t, began, 2*time.Second, time.Second)
		time.Sleep(time.Second)
		if sc.PlansSweep() {
			t.Error("the drain keeps waking up although no connection is left")
		}
	})
}
