package health

import (
	"testing"

	"outrider/sidecar/cluster"
)

func TestVerdict(t *testing.T) {
	for _, c := range []struct {
		name     string
		checks   Streak
		pending  bool
		requests stage
		want     cluster.State
	}{
		{"nothing known", Streak{Rise: 1, Fall: 2}, false, serving, cluster.Up},
		{"one failure of two", Streak{Rise: 1, Fall: 2, Bad: 1}, false, serving, cluster.Up},
		{"two failures of two", Streak{Rise: 1, Fall: 2, Bad: 2, Down: true}, false, serving, cluster.Down},
		{"rising, not up yet", Streak{Rise: 2, Fall: 2, Good: 1, Down: true}, false, serving, cluster.Down},
		{"requests took it out, checks are fine", Streak{Rise: 1, Fall: 2, Good: 1}, false, ejected, cluster.Down},
		{"on trial, checks are fine", Streak{Rise: 1, Fall: 2, Good: 1}, false, onTrial, cluster.Trial},
		{"on trial, checks are not", Streak{Rise: 1, Fall: 2, Bad: 2, Down: true}, false, onTrial, cluster.Down},
		{"new, and no check has passed", Streak{Rise: 1, Fall: 2, Bad: 1}, true, serving, cluster.Pending},
		{"new, and down", Streak{Rise: 1, Fall: 2, Bad: 2, Down: true}, true, serving, cluster.Down},
	} {
		if got := verdict(c.checks, c.pending, c.requests); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestPeersRankOnlyBackendsThatAreUp(t *testing.T) {
	for _, c := range []struct {
		verdict           cluster.State
		draining, suspect bool
		want              cluster.State
	}{
		{cluster.Up, false, false, cluster.Up},
		{cluster.Up, false, true, cluster.Suspect},
		{cluster.Up, true, true, cluster.Draining},
		{cluster.Down, true, true, cluster.Down},
		{cluster.Trial, true, true, cluster.Trial},
		{cluster.Pending, true, true, cluster.Pending},
	} {
		if got := ranked(c.verdict, c.draining, c.suspect); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
