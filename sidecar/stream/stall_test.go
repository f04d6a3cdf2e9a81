package stream

import "testing"

func TestAStallExpectsALossOnlyIfWaitingCannotServeEveryone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		length, waited, ahead int64
		ranOut, loss          bool
	}{
		"the party is only busy":          {1999, 9000, 5000, true, false},
		"its turn can come in time":       {2400, 2400, 399, false, false},
		"one more round is too late":      {2400, 2400, 400, false, true},
		"it has only just arrived":        {2400, 0, 400, false, false},
		"it is next":                      {9999, 9999, 99, false, false},
		"nothing has started for so long": {10_000, 0, 0, false, true},
		"other work was refused":          {2000, 0, 0, true, true},
	} {
		s := stall{length: c.length, running: 100, maxWait: 10_000, ranOut: c.ranOut}
		if got := s.expectsLoss(c.waited, c.ahead); got != c.loss {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
