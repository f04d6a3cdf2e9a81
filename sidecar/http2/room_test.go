package http2

import (
	"slices"
	"testing"
	"time"
)

func TestNewestAndLongestWaitingStreamTakeTurnsEvenIfAnotherAlwaysRunsFirst(t *testing.T) {
	for name, limit := range map[string]int64{"memory is plentiful": 0, "memory is short": 1} {
		s := unconnected()
		s.budget.SetLimit(limit, time.Second)
		s.window, s.flushing = maxWindow, true
		for id := uint32(1); id <= 9; id += 2 {
			st := &Stream{session: s, id: id, window: maxWindow}
			st.Init(nil)
			s.open = append(s.open, st)
		}
		s.open[1].window = 0 // it could not use a turn
		data := make([]byte, maxFrameSize)
		var served []uint32
		for range 7 {
			for _, st := range s.open {
				frames := 0
				for st.writer.data = len(data); st.sendData(data) > 0; st.writer.data = len(data) {
					frames++
				}
				if st != s.open[0] {
					served = append(served, slices.Repeat([]uint32{st.id}, frames)...)
				}
			}
			s.takeOutput() // writing keeps its buffers, so that memory stays short
			s.signalBlocked()
		}
		if want := []uint32{9, 7, 9, 5, 9, 7}; !slices.Equal(served, want) {
			t.Errorf("%s: the other streams have sent frames in the order %v, want %v", name, served, want)
		}
	}
}
