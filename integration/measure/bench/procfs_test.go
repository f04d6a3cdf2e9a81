//go:build integration

package main

import (
	"testing"
	"time"
)

func TestUsageAddsUpThreads(t *testing.T) {
	before := usage{clock: 50, threads: map[int]time.Duration{1: 10, 2: 30}}
	after := usage{clock: 90, threads: map[int]time.Duration{1: 15, 2: 37, 3: 8}}
	if got := after.since(before); got != 20 {
		t.Errorf("got %d, want 5+7 of the old threads and 8 of the new one", got)
	}
}

func TestUsageFallsBackToTheClockWhenAThreadEnded(t *testing.T) {
	before := usage{clock: 50, threads: map[int]time.Duration{1: 10, 2: 30}}
	after := usage{clock: 90, threads: map[int]time.Duration{1: 15}}
	if got := after.since(before); got != 40 {
		t.Errorf("got %d, want the clock's 40", got)
	}
}

func TestUsageFallsBackToTheClockWithoutSchedstat(t *testing.T) {
	if got := (usage{clock: 90}).since(usage{clock: 50}); got != 40 {
		t.Errorf("got %d, want the clock's 40", got)
	}
}

func TestWakeupsAreThoseOfOldAndNewThreads(t *testing.T) {
	before := usage{sleeps: map[int]uint64{1: 10, 2: 30}}
	after := usage{sleeps: map[int]uint64{1: 15, 3: 8}}
	if got := after.wakeupsSince(before); got != 13 {
		t.Errorf("got %d, want 5 of the old thread and 8 of the new one", got)
	}
}
