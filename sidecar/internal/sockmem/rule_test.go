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
		{critical, time.Second, 1448, 64},
		{critical, 0, 64 << 10, 128},
	} {
		if got := c.pressure.receiveBound(receiveBuffer{roundTrip: c.roundTrip, segment: c.segment}); got != c.kib<<10 {
			t.Errorf("%+v: got %d bytes", c, got)
		}
	}
}
