package heap

import "testing"

func TestBesideAnAppTheSidecarPlansWithASmallShareOfTheLimit(t *testing.T) {
	for limit, want := range map[int64]int64{0: 0, 24: 24, 128: 32, 256: 32, 4096: 512} {
		if got := ShareBesideApp(limit<<20) >> 20; got != want {
			t.Errorf("the share of %d MiB is %d MiB, want %d", limit, got, want)
		}
	}
}
