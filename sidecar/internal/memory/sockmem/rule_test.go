package sockmem

import (
	"testing"
	"time"
)

const mib, limit = 1 << 20, 64 << 20

func TestPressureEndsWellBelowItsBeginning(t *testing.T) {
	for used, want := range map[int64][3]pressure{ // after none, high and critical
		limit/6 - 1: {none, none, none},
		limit / 6:   {none, high, high},
		16 * mib:    {none, high, high},
		16*mib + 1:  {high, high, critical},
		24 * mib:    {high, high, critical},
		24*mib + 1:  {critical, critical, critical},
	} {
		if got := [3]pressure{none.next(used, limit), high.next(used, limit), critical.next(used, limit)}; got != want {
			t.Errorf("%d bytes lead to %v, want %v", used, got, want)
		}
	}
}

func TestChecksGetMoreFrequentNearTheBound(t *testing.T) {
	for used, want := range map[int64]int64{0: 8, 8: 4, 15: 1, 60: 1} {
		if got := checkAfter(used*mib, limit); got != want*mib {
			t.Errorf("at %d MiB, the next check is after %d bytes, want %d MiB", used, got, want)
		}
	}
}

func TestReceiveBoundDependsOnDistanceAndSegments(t *testing.T) {
	for _, c := range []struct {
		pressure     pressure
		roundTrip    time.Duration
		segment, kib int
	}{
		{high, 0, 1448, 128},
		{high, 2 * time.Millisecond, 1448, 256},
		{high, time.Hour, 1448, 416},
		{critical, time.Second, 1448, 72},
		{critical, 0, 64 << 10, 128},
	} {
		if got := c.pressure.receiveBound(receiveBuffer{roundTrip: c.roundTrip, segment: c.segment}); got != c.kib<<10 {
			t.Errorf("%+v: got %d bytes", c, got)
		}
	}
}

func TestNewerKernelsNeedSmallerBuffersOnLoopback(t *testing.T) {
	for release, kib := range map[string]int{"": 128, "5.15.0-1": 128, "6.5.9": 128, "6.6.0": 72, "6.12.1+deb12": 72, "7.0": 72} {
		if got := critical.receiveBound(receiveBuffer{segment: 64 << 10, dense: hasDenseBuffers(release)}); got != kib<<10 {
			t.Errorf("Linux %q: got %d bytes, want %d KiB", release, got, kib)
		}
	}
}
