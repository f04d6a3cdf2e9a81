package budget

import "testing"

func TestARequestGivesWayOnlyIfWaitingCannotServeEveryone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		length, waited, ahead int64
		ranOut                bool
		alone, withBystanders bool
	}{
		"the bulkhead is only busy":       {length: 1999, waited: 9000, ahead: 5000, ranOut: true},
		"its turn can come in time":       {length: 2400, waited: 2400, ahead: 399},
		"one more round is too late":      {length: 2400, waited: 2400, ahead: 400, withBystanders: true},
		"it has only just arrived":        {length: 2400, ahead: 400},
		"it is in the next round":         {length: 9999, waited: 9999, ahead: 99},
		"nothing has started for so long": {length: 10_000, alone: true, withBystanders: true},
		"other work was refused":          {length: 2000, ranOut: true, alone: true, withBystanders: true},
	} {
		s := stall{length: c.length, running: 100, maxWait: 10_000, ranOut: c.ranOut}
		alone, withBystanders := s.givesWay(c.waited, c.ahead, false), s.givesWay(c.waited, c.ahead, true)
		if alone != c.alone || withBystanders != c.withBystanders {
			t.Errorf("%s: got %t alone, and %t with bystanders", name, alone, withBystanders)
		}
	}
}
