package proc

import (
	"testing"
	"time"
)

func TestUsageAddsUpThreads(t *testing.T) {
	before := Usage{clock: 50, threads: map[int]time.Duration{1: 10, 2: 30}}
	after := Usage{clock: 90, threads: map[int]time.Duration{1: 15, 2: 37, 3: 8}}
	if got := after.Since(before); got != 20 {
		t.Errorf("got %d, want 5+7 of the old threads and 8 of the new one", got)
	}
}

func TestUsageFallsBackToTheClockWhenAThreadEnded(t *testing.T) {
	before := Usage{clock: 50, threads: map[int]time.Duration{1: 10, 2: 30}}
	after := Usage{clock: 90, threads: map[int]time.Duration{1: 15}}
	if got := after.Since(before); got != 40 {
		t.Errorf("got %d, want the clock's 40", got)
	}
}

func TestUsageFallsBackToTheClockWithoutSchedstat(t *testing.T) {
	if got := (Usage{clock: 90}).Since(Usage{clock: 50}); got != 40 {
		t.Errorf("got %d, want the clock's 40", got)
	}
}

func TestWakeupsAreThoseOfOldAndNewThreads(t *testing.T) {
	before := Usage{sleeps: map[int]uint64{1: 10, 2: 30}}
	after := Usage{sleeps: map[int]uint64{1: 15, 3: 8}}
	if got := after.WakeupsSince(before); got != 13 {
		t.Errorf("got %d, want 5 of the old thread and 8 of the new one", got)
	}
}
