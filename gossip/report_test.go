package gossip

import (
	"testing"
	"time"
)

func TestReportGetsANewSequenceNumberAndIsNotRepeated(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	for _, state := range []State{Up, Down} {
		s := newStore(1)
		first, second := s.writeOnce("key", state, now), s.writeOnce("key", state, now)
		if second.Seq <= first.Seq {
			t.Errorf("%v: the second report is %+v after %+v", state, second, first)
		}
		if again := s.repeat(0, now); len(again) > 0 {
			t.Errorf("%v: repeated %+v", state, again)
		}
		if _, ok := s.write("key", Down, now); !ok || len(s.repeat(repeatAge, now.Add(repeatAge))) != 1 {
			t.Errorf("%v: a later claim that it is down does not stand", state)
		}
	}
}
