package cluster

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestTheLoadIsThatOfTheLast30Seconds(t *testing.T) {
	c := New("one", new(Policy), rand.New(rand.NewPCG(1, 2)))
	if c.Metered() {
		t.Error("results are collected before the first use")
	}
	if l := c.Load(); l != (Load{}) || !c.Metered() {
		t.Errorf("at first %+v, metered %v", l, c.Metered())
	}
	observe := func(n int, failed bool, latency time.Duration) {
		for range n {
			c.Observe(failed, latency)
		}
	}
	observe(19, true, time.Second)
	c.Tick()
	if l := c.Load(); l.Errors != 19.0/20 || l.Latency < 900*time.Millisecond {
		t.Errorf("after 19 requests %+v", l)
	}
	observe(21, false, 10*time.Millisecond)
	c.Tick()
	if l := c.Load(); l.Errors != 19.0/40 || l.Latency < 9*time.Millisecond || l.Latency > 11*time.Millisecond {
		t.Errorf("after 40 requests %+v", l)
	}
	for range 29 {
		c.Tick()
	}
	if l := c.Load(); l.Errors != 0 || l.Latency == 0 {
		t.Errorf("30 seconds after the failures %+v", l)
	}
	for range 2 {
		c.Tick()
	}
	if l := c.Load(); l != (Load{}) {
		t.Errorf("30 seconds after all requests %+v", l)
	}
}

func TestLatenciesAreMeasuredTo10Percent(t *testing.T) {
	for latency := 200 * time.Microsecond; latency < 2*time.Minute; latency = latency * 13 / 10 {
		c := New("one", new(Policy), rand.New(rand.NewPCG(1, 2)))
		c.Load()
		for range minMetered {
			c.Observe(false, latency)
		}
		c.Tick()
		if got := c.Load().Latency; got < latency*9/10 || got > latency*11/10 {
			t.Errorf("%v was measured as %v", latency, got)
		}
	}
}

// A canary with 5 % of 10 requests a second gets one every other second.
func TestACanaryWithLittleTrafficShowsItsFailuresAtOnce(t *testing.T) {
	c := New("next", new(Policy), rand.New(rand.NewPCG(1, 2)))
	c.Load()
	for sent := 1; sent <= 15; sent++ {
		c.Observe(true, time.Second)
		c.Tick()
		c.Tick()
		if l := c.Load(); l.Errors != float64(sent)/20 || (l.Latency > 0) != (sent > 10) {
			t.Errorf("after %d slow failures %+v", sent, l)
		}
	}
}
