package cluster

import "testing"

func TestALargeSuspectLosesItsShareAfterThreeFailedAttemptsInARow(t *testing.T) {
	// In events, x and o are a failed and a successful attempt on the large backend. S makes it
	// suspect, U ends that, and s makes the small one suspect.
	for events, want := range map[string]int{
		"Sxx": 19, "Sxxx": 0, "Sxxxx": 0, "xxxS": 0, "Sxxoxx": 19, "Sxxxo": 19, "xxx": 19, "SxxxU": 19, "Sxxxs": 19,
	} {
		c := newCluster(t, 19, 1)
		large := c.BackendAt(at(0))
		for _, event := range events {
			switch event {
			case 'S':
				c.SetState(at(0), Suspect)
			case 'U':
				c.SetState(at(0), Up)
			case 's':
				c.SetState(at(1), Suspect)
			default:
				c.RecordAttempt(large, event == 'x')
			}
		}
		if got := pick(c, 20)[at(0)]; got != want {
			t.Errorf("%s: it had %d of 20 turns, want %d", events, got, want)
		}
		var tried Tried
		tried.Add(c.BackendAt(at(1)))
		if got := c.Pick(&tried); got != large {
			t.Errorf("%s: a retry went to %v", events, got)
		}
	}
}
